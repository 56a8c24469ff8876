/*
 * Floats as decimal text, by integer arithmetic alone. Small C libraries print no doubles, and their strtod allocates or brings
 * 10 KiB of code. A float is given as its size, 4 or 8 bytes, and its bits.
 */
#ifndef MR_DECIMAL_H
#define MR_DECIMAL_H

#include <stdint.h>

#define MR_DECIMAL_TEXT 32u

/*
 * Parses a word such as "-17.30" or "2e-3", up to a blank or the end. Returns whether it is such a number, and in the range of normal
 * floats. The result is the nearest float for up to 15 digits and exponents up to 22, and otherwise at most one float off.
 */
int mr_decimal_parse(const char *word, uint32_t bytes, uint64_t *bits);

/* Writes 7 or 15 significant digits, without trailing zeros. */
void mr_decimal_format(char text[MR_DECIMAL_TEXT], uint32_t bytes, uint64_t bits);

#endif
