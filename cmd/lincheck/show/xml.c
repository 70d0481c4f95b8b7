/* xml: text from a history stays text in a picture and in a page. */

#include <string.h>

#include "inside.h"
#include "lib/base/utf8.h"

/* XML has no control characters, and neither U+FFFE nor U+FFFF. */
static bool
is_xml_char(const char *s, size_t len)
{
	if (len == 1)
		return *s >= ' ' || *s == '\n' || *s == '\t';
	return len > 0 && strncmp(s, "\xef\xbf\xbe", 3) != 0 &&
	    strncmp(s, "\xef\xbf\xbf", 3) != 0;
}

void
xml_write_text(FILE *f, const char *s)
{
	const char *end = s + strlen(s);

	while (s < end) {
		size_t len = utf8_next(s, (size_t)(end - s));

		switch (*s) {
		case '<':
			fputs("&lt;", f);
			break;
		case '>':		/* "]]>" is no text either */
			fputs("&gt;", f);
			break;
		case '&':
			fputs("&amp;", f);
			break;
		case '"':
			fputs("&quot;", f);
			break;
		default:
			if (is_xml_char(s, len))
				fwrite(s, 1, len, f);
			else
				fputc('?', f);
			break;
		}
		s += len > 0 ? len : 1;
	}
}

void
xml_draw_text(FILE *out, int x, int y, const char *style, const char *text)
{
	fprintf(out, "<text x=\"%d\" y=\"%d\" %s>", x, y, style);
	xml_write_text(out, text);
	fputs("</text>\n", out);
}
