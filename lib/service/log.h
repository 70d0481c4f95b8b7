/*
 * log: write the events of a service to standard error, one line for each.
 *
 * Layout:  PROG[ID] LEVEL EVENT KEY=VALUE ...; a value with blanks, quotes or
 *          control characters is quoted and escaped, so one event is one line
 *          whatever a peer sent.
 * Errors:  none; errno is as it was before the call.
 * Threads: safe; one line is one write(2).
 */
#ifndef LIB_SERVICE_LOG_H
#define LIB_SERVICE_LOG_H

enum log_level { LOG_LEVEL_ERROR, LOG_LEVEL_WARN, LOG_LEVEL_INFO,
    LOG_LEVEL_DEBUG };

/*
 * Set the id of this service, such as "n1", which is copied and may be NULL.
 * Events that are more verbose than level are dropped; the default is
 * LOG_LEVEL_INFO.
 */
void	log_init(const char *id, enum log_level level);

/* Begin each line with the local time.  Call this before any thread starts. */
void	log_show_times(void);

/*
 * Log one event of the form "EVENT KEY=VALUE ...".  Control characters become
 * '?'. Pass untrusted values through log_quote() first.
 */
void	log_event(enum log_level level, const char *format, ...)
	    __attribute__((format(printf, 2, 3)));

#define log_error(...)	log_event(LOG_LEVEL_ERROR, __VA_ARGS__)
#define log_warn(...)	log_event(LOG_LEVEL_WARN, __VA_ARGS__)
#define log_info(...)	log_event(LOG_LEVEL_INFO, __VA_ARGS__)
#define log_debug(...)	log_event(LOG_LEVEL_DEBUG, __VA_ARGS__)

/*
 * Copy a value for KEY=VALUE to buf, quoted if necessary and cut to fit.  buf
 * must hold at least 8 bytes.  Return buf.
 */
char	*log_quote(const char *value, char *buf, unsigned int buf_len);

#endif /* LIB_SERVICE_LOG_H */
