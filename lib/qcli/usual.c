/*
 * usual: see usual.h.  Strings are decoded in place, in a copy that ends with NUL.
 * Each function returns the end of what it has read, or NULL.
 */

#include "usual.h"

#include <string.h>

#include "lib/jsonline.h"
#include "lib/utf8.h"

#define USUAL_MAX	65536U		/* beyond it, the tree costs little */

static char *
string(char *p, const char *end, const char **value)
{
	static const char letters[] = "\"\\/bfnrt", bytes[] = "\"\\/\b\f\n\r\t";
	const char *letter;
	char *to;

	if (*p++ != '"')
		return NULL;
	*value = p;
	p += jsonline_plain(p, (size_t)(end - p));
	for (to = p; *p != '"'; p++) {
		if ((unsigned char)*p < ' ')
			return NULL;
		if (*p != '\\')
			*to++ = *p;
		else if (*++p != '\0' && (letter = strchr(letters, *p)) != NULL)
			*to++ = bytes[letter - letters];
		else
			return NULL;
	}
	*to = '\0';
	return p + 1;
}

static char *
number(char *p, uint64_t *value)
{
	const char *from = p;

	for (*value = 0; *p >= '0' && *p <= '9' && p - from < 18; p++)
		*value = *value * 10 + (uint64_t)(*p - '0');
	return p == from || (*from == '0' && p - from > 1) ? NULL : p;
}

static char *
member(char *p, const char *end, struct usual *u)
{
	const char *name;
	uint64_t attempt;

	if ((p = string(p, end, &name)) == NULL || *p++ != ':')
		return NULL;
	p += *p == ' ';
	if (strcmp(name, "payload") == 0)
		return string(p, end, &u->payload);
	if (strcmp(name, "id") == 0)
		return string(p, end, &u->id);
	if (strcmp(name, "key") == 0)
		return string(p, end, &u->key);
	if (strcmp(name, "ts") == 0)
		return string(p, end, &u->ts);
	if (strcmp(name, "due") == 0)
		return string(p, end, &u->due);
	if (strcmp(name, "attempt") == 0)
		return number(p, &attempt);
	u->has_seq = strcmp(name, "seq") == 0;
	return u->has_seq ? number(p, &u->seq) : NULL;
}

bool
usual_read(struct usual *u, struct buf *room, const char *text, size_t len)
{
	const char *end;
	char *p;

	*u = (struct usual){ .has_seq = false };
	room->len = 0;
	if (len == 0 || len > USUAL_MAX || *text != '{' || !utf8_text(text, len) ||
	    buf_put(room, text, len) == -1 || buf_put_byte(room, '\0') == -1)
		return false;
	p = (char *)room->data + 1;
	end = (char *)room->data + len;
	while ((p = member(p, end, u)) != NULL && *p == ',')
		p += 1 + (p[1] == ' ');
	return p != NULL && *p == '}' && p + 1 == end;
}
