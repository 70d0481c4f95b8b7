/* xml_escape: escape text for SVG and HTML. */

#include <string.h>

#include "inside.h"
#include "lib/base/utf8.h"

/* XML has no control characters, and neither U+FFFE nor U+FFFF. */
static bool
is_xml_char(const char *text, size_t len)
{
	if (len == 1)
		return *text >= ' ' || *text == '\n' || *text == '\t';
	return len > 0 && strncmp(text, "\xef\xbf\xbe", 3) != 0 &&
	    strncmp(text, "\xef\xbf\xbf", 3) != 0;
}

void
xml_write_text(FILE *out, const char *text)
{
	const char *end = text + strlen(text);

	while (text < end) {
		size_t len = utf8_char_len(text, (size_t)(end - text));

		switch (*text) {
		case '<':
			fputs("&lt;", out);
			break;
		case '>':		/* XML forbids "]]>" in text. */
			fputs("&gt;", out);
			break;
		case '&':
			fputs("&amp;", out);
			break;
		case '"':
			fputs("&quot;", out);
			break;
		default:
			if (is_xml_char(text, len))
				fwrite(text, 1, len, out);
			else
				fputc('?', out);
			break;
		}
		text += len > 0 ? len : 1;
	}
}

void
xml_draw_text(FILE *out, int x, int y, const char *style, const char *text)
{
	fprintf(out, "<text x=\"%d\" y=\"%d\" %s>", x, y, style);
	xml_write_text(out, text);
	fputs("</text>\n", out);
}
