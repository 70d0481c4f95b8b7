/* warn: format a warning, and pass it to the program that opened the queue. */

#include <stdarg.h>
#include <stdio.h>

#include "open_files.h"

void
files_warn(struct files *files, pid_t kind, const char *format, ...)
{
	char text[512];
	va_list ap;

	if (files->slow == NULL)
		return;
	va_start(ap, format);
	(void)vsnprintf(text, sizeof(text), format, ap);
	va_end(ap);
	files->slow(files->slow_arg, text, kind);
}
