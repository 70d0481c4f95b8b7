/* users: parse the file of --users; names and passwords point into its text. */

#include "users.h"

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/base/array.h"
#include "lib/raft/password.h"

#define BLANKS		" \t\r"
#define BYTE_ORDER_MARK	"\xef\xbb\xbf"
#define READ_SIZE	4096

const char *
users_role_name(enum role role)
{
	static const char *const names[] = { [ROLE_STRANGER] = "none",
	    [ROLE_READ] = "read", [ROLE_WRITE] = "write",
	    [ROLE_ADMIN] = "admin" };

	return names[role];
}

const struct user *
users_find(const struct users *users, struct resp_arg name)
{
	for (size_t i = 0; i < users->cnt; i++)
		if (strlen(users->list[i].name) == name.len &&
		    memcmp(users->list[i].name, name.data, name.len) == 0)
			return &users->list[i];
	return NULL;
}

void
users_release(struct users *users)
{
	free(users->list);
	free(users->text);
	*users = (struct users){ 0 };
}

static int
report_invalid_file(struct users_error *error, const char *why)
{
	error->why = why;
	errno = EBADMSG;
	return -1;
}

static char *
trim_blanks(char *text)
{
	size_t len = strlen(text);

	while (len > 0 && strchr(BLANKS, text[len - 1]) != NULL)
		text[--len] = '\0';
	return text + strspn(text, BLANKS);
}

/* Cut the first word off *rest, which then begins with the second. */
static const char *
take_word(char **rest)
{
	char *word = *rest;
	char *end = word + strcspn(word, BLANKS);

	*rest = end + strspn(end, BLANKS);
	*end = '\0';
	return word;
}

static enum role
parse_role(const char *word)
{
	for (enum role role = ROLE_READ; role <= ROLE_ADMIN; role++)
		if (strcmp(word, users_role_name(role)) == 0)
			return role;
	return ROLE_STRANGER;
}

/* Returns NULL, or why the user cannot be added. */
static const char *
why_user_is_invalid(const struct users *users, const struct user *user)
{
	if (user->password[0] == '\0')
		return "expected a name, a role and a password";
	if (user->role == ROLE_STRANGER)
		return "the second word must be read, write or admin";
	if (strlen(user->name) > USERS_NAME_MAX)
		return "a name has at most 63 bytes";
	if (strlen(user->password) > PASSWORD_MAX - 2)
		return "a password has at most 510 bytes";
	if (strcasecmp(user->name, USERS_DEFAULT) == 0)
		return "the name default is reserved for --password-file";
	if (users_find(users, resp_str_arg(user->name)) != NULL)
		return "an earlier line has the same name";
	if (users->cnt == USERS_MAX)
		return "there are more than 1000 users";
	return NULL;
}

static int
parse_line(struct users *users, char *line, struct users_error *error)
{
	char *rest = trim_blanks(line);
	struct user user;
	const char *why;

	if (rest[0] == '\0' || rest[0] == '#')
		return 0;
	user.name = take_word(&rest);
	user.role = parse_role(take_word(&rest));
	user.password = rest;
	why = why_user_is_invalid(users, &user);
	if (why != NULL)
		return report_invalid_file(error, why);
	if (array_room(&users->list, users->cnt, &users->cap,
	    sizeof(user)) == -1)
		return -1;
	users->list[users->cnt++] = user;
	return 0;
}

int
users_parse(struct users *users, const void *data, size_t len,
    struct users_error *error)
{
	char *rest;

	*users = (struct users){ 0 };
	*error = (struct users_error){ 0 };
	if (memchr(data, '\0', len) != NULL)
		return report_invalid_file(error,
		    "has a NUL byte; save it as UTF-8");
	users->text = strndup(data, len);
	if (users->text == NULL)
		return -1;
	rest = users->text;
	if (strncmp(rest, BYTE_ORDER_MARK, strlen(BYTE_ORDER_MARK)) == 0)
		rest += strlen(BYTE_ORDER_MARK);
	while (rest != NULL) {
		error->line++;
		if (parse_line(users, strsep(&rest, "\n"), error) == -1) {
			users_release(users);
			return -1;
		}
	}
	return 0;
}

/* A pipe would be empty when it is read again, and lock everybody out. */
static int
read_regular_file(int fd, struct buf *text, struct users_error *error)
{
	struct stat st;
	ssize_t got;

	if (fstat(fd, &st) == -1)
		return -1;
	if (!S_ISREG(st.st_mode))
		return report_invalid_file(error, "not a regular file");
	do {
		if (text->len > USERS_FILE_MAX)
			return report_invalid_file(error, "longer than 1 MiB");
		if (buf_reserve(text, READ_SIZE) == -1)
			return -1;
		got = read(fd, text->data + text->len, READ_SIZE);
		if (got == -1)
			return -1;
		text->len += (size_t)got;
	} while (got > 0);
	return 0;
}

int
users_read(struct users *users, const char *path, struct users_error *error)
{
	int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	struct buf text = { 0 };
	int rc, saved;

	*error = (struct users_error){ 0 };
	if (fd == -1)
		return -1;
	rc = read_regular_file(fd, &text, error);
	if (rc == 0)
		rc = users_parse(users, text.data, text.len, error);
	saved = errno;
	buf_release(&text);
	(void)close(fd);
	errno = saved;
	return rc;
}
