/*
 * mask_secrets: hide the passwords in a command line, so that a report can be
 * passed on.  This goes by names, and by the options of a few well-known
 * clients, and so misses other secrets.
 */
#ifndef CMD_LINCHECK_SHOW_MASK_SECRETS_H
#define CMD_LINCHECK_SHOW_MASK_SECRETS_H

#define SECRETS_MASK	"***"

/*
 * Return a malloc'd copy of a line for the shell, with a mask for the password
 * of each URL, and for each value whose name contains "pass", "secret", "token"
 * or "auth", or ends in "key" or "_pwd".  Passwords are also masked as
 * redis-cli, mysql, curl and etcdctl take them.  The rest stays as it is,
 * quotes too.  Ends the program on ENOMEM.
 */
char	*secrets_mask(const char *line);

#endif /* CMD_LINCHECK_SHOW_MASK_SECRETS_H */
