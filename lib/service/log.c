/* log: format each event on the stack, and print it with a single write(2). */

#include "log.h"

#include <errno.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/num.h"
#include "lib/cli/quote.h"

#define LINE_MAX_LEN	2048
#define ID_MAX		64
/* Room for \xHH, the closing quote and a NUL. */
#define ESCAPE_ROOM	6

static char bracketed_id[ID_MAX + 2];
static _Atomic int level_max = LOG_LEVEL_INFO;
static bool shows_times;

void
log_init(const char *id, enum log_level level)
{
	if (id == NULL)
		bracketed_id[0] = '\0';
	else
		(void)snprintf(bracketed_id, sizeof(bracketed_id), "[%.*s]",
		    ID_MAX - 2, id);
	atomic_store(&level_max, (int)level);
}

void
log_show_times(void)
{
	tzset();
	shows_times = true;
}

/* Write "14:03:59.120 ", and return its length. */
static size_t
format_time(char line[LINE_MAX_LEN])
{
	struct timespec now;
	struct tm local = { 0 };

	(void)clock_gettime(CLOCK_REALTIME, &now);
	(void)localtime_r(&now.tv_sec, &local);
	return (size_t)snprintf(line, LINE_MAX_LEN, "%02d:%02d:%02d.%03d ",
	    local.tm_hour, local.tm_min, local.tm_sec,
	    (int)(now.tv_nsec / NUM_NS_PER_MS));
}

void
log_event(enum log_level level, const char *format, ...)
{
	static const char *const level_names[] =
	    { "error", "warn", "info", "debug" };
	char line[LINE_MAX_LEN];
	size_t len;
	va_list ap;
	int saved = errno, n;

	if ((int)level > atomic_load_explicit(&level_max, memory_order_relaxed))
		return;
	len = shows_times ? format_time(line) : 0;
	n = snprintf(line + len, sizeof(line) - len, "%.64s%s %s ",
	    getprogname(), bracketed_id, level_names[level]);
	len += n < 0 ? 0 : (size_t)n;
	va_start(ap, format);
	n = vsnprintf(line + len, sizeof(line) - len, format, ap);
	va_end(ap);
	len += n < 0 ? 0 : (size_t)n;
	if (len > sizeof(line) - 1)
		len = sizeof(line) - 1;
	for (size_t at = 0; at < len; at++) {
		at += quote_len_before_control(line + at, len - at);
		if (at < len)
			line[at] = '?';
	}
	line[len++] = '\n';
	while (write(STDERR_FILENO, line, len) == -1 && errno == EINTR)
		;
	errno = saved;
}

static bool
needs_no_quotes(const char *value)
{
	for (const char *p = value; *p != '\0'; p++)
		if ((unsigned char)*p <= ' ' || *p == 0x7f || *p == '"' ||
		    *p == '\\')
			return false;
	return *value != '\0';
}

char *
log_quote(const char *value, char *buf, unsigned int buf_len)
{
	static const char hex[] = "0123456789abcdef";
	unsigned int at = 0;

	if (needs_no_quotes(value) && strlen(value) < buf_len) {
		(void)strlcpy(buf, value, buf_len);
		return buf;
	}
	buf[at++] = '"';
	for (; *value != '\0' && at + ESCAPE_ROOM <= buf_len; value++) {
		unsigned char c = (unsigned char)*value;

		if (c == '"' || c == '\\') {
			buf[at++] = '\\';
			buf[at++] = (char)c;
		} else if (c < ' ' || c == 0x7f) {
			buf[at++] = '\\';
			buf[at++] = 'x';
			buf[at++] = hex[c >> 4];
			buf[at++] = hex[c & 15];
		} else {
			buf[at++] = (char)c;
		}
	}
	buf[at++] = '"';
	buf[at] = '\0';
	return buf;
}
