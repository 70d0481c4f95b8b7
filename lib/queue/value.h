/* value: the value of an attribute as text.  Each kind of queue adds its limits. */
#ifndef LIB_QUEUE_VALUE_H
#define LIB_QUEUE_VALUE_H

#include <stddef.h>
#include <stdint.h>

enum value_kind { VALUE_COUNT, VALUE_SIZE, VALUE_DURATION, VALUE_YESNO };

/* 0, or -1 if the text is no such value.  A duration is in nanoseconds. */
int	value_parse(enum value_kind kind, const char *text, uint64_t *v);
void	value_format(enum value_kind kind, uint64_t v, char *text, size_t len);

#endif /* LIB_QUEUE_VALUE_H */
