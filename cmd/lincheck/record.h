/* record: the verb that appends one command to a history. */
#ifndef CMD_LINCHECK_RECORD_H
#define CMD_LINCHECK_RECORD_H

int	record_main(int argc, char *argv[]);

#endif /* CMD_LINCHECK_RECORD_H */
