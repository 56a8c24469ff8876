#include "decimal.h"

#include <stdio.h>
#include <string.h>

#define LIMBS 10
/* Beyond the exponent of any float. */
#define MAX_EXPONENT 999

/* A number with 64 bits before the point and 96 after it, in limbs of 16 bits, the lowest first. */
typedef struct wide {
  uint16_t limbs[LIMBS];
} wide;

static wide wide_of(uint64_t value) {
  wide number = {{0}};
  for (int i = LIMBS - 4; i < LIMBS; i++, value >>= 16) number.limbs[i] = (uint16_t)value;
  return number;
}

static uint64_t whole_part(const wide *number) {
  uint64_t value = 0;
  for (int i = LIMBS - 1; i >= LIMBS - 4; i--) value = value << 16 | number->limbs[i];
  return value;
}

/* To the nearest whole number, and a half to the even one. */
static uint64_t rounded(const wide *number) {
  const uint64_t whole = whole_part(number);
  uint32_t tips = (uint32_t)whole & 1u;
  for (int i = 0; i < LIMBS - 5; i++) tips |= number->limbs[i];
  return whole + (number->limbs[LIMBS - 5] + (tips != 0) > 0x8000);
}

/* Multiplies if `direction` is 1, and divides if it is -1. Returns the direction. */
static int scale(wide *number, uint32_t factor, int direction) {
  uint32_t carry = 0;
  for (int i = 0; i < LIMBS; i++) {
    uint16_t *limb = &number->limbs[direction > 0 ? i : LIMBS - 1 - i];
    const uint32_t sum = direction > 0 ? *limb * factor + carry : carry << 16 | *limb;
    *limb = (uint16_t)(direction > 0 ? sum : sum / factor);
    carry = direction > 0 ? sum >> 16 : sum % factor;
  }
  return direction;
}

/* Turns value * from^exponent into result * to^exponent, with `least` <= result < `least` * to. The value is not 0. */
static uint64_t convert(uint64_t value, int *exponent, uint32_t from, uint32_t to, uint64_t least) {
  wide number = wide_of(value);
  int left = *exponent;
  for (*exponent = 0;;) {
    const uint64_t whole = whole_part(&number);
    /* No digit is given up before it has to be, so that a half stays exact. */
    const uint64_t limit = left == 0 ? least * to : UINT64_MAX / 10;
    if (whole < least || whole >= limit) *exponent -= scale(&number, to, whole < least ? 1 : -1);
    else if (left != 0) left -= scale(&number, from, left > 0 ? 1 : -1);
    else break;
  }
  value = rounded(&number);
  if (value < least * to) return value;
  ++*exponent;
  return least;
}

static int fraction_bits(uint32_t bytes) { return bytes == 4 ? 23 : 52; }

static int bias(uint32_t bytes) { return bytes == 4 ? 127 : 1023; }

static int is_digit(char character) { return character >= '0' && character <= '9'; }

static const char *skip_sign(const char *at) { return at + (*at == '-' || *at == '+'); }

int mr_decimal_parse(const char *word, uint32_t bytes, uint64_t *bits) {
  const char *at = skip_sign(word);
  uint64_t digits = 0;
  int exponent = 0;
  int has_point = 0;
  if (!is_digit(at[*at == '.'])) return 0;
  for (; is_digit(*at) || (*at == '.' && !has_point); at++) {
    const int has_room = digits < UINT64_MAX / 10;
    if (*at == '.') {
      has_point = 1;
      continue;
    }
    if (has_room) digits = 10 * digits + (uint64_t)(*at - '0');
    exponent += !has_room - has_point;
  }
  if ((*at == 'e' || *at == 'E') && is_digit(*skip_sign(at + 1))) {
    const int sign = at[1] == '-' ? -1 : 1;
    int written = 0;
    for (at = skip_sign(at + 1); is_digit(*at) && written <= MAX_EXPONENT / 10; at++) written = 10 * written + *at - '0';
    exponent += sign * written;
  }
  if (*at != ' ' && *at != '\0') return 0;
  *bits = (uint64_t)(*word == '-') << (8 * bytes - 1);
  if (digits == 0) return 1;
  const uint64_t one = UINT64_C(1) << fraction_bits(bytes);
  *bits |= convert(digits, &exponent, 10, 2, one) - one;
  exponent += fraction_bits(bytes) + bias(bytes);
  *bits |= (uint64_t)exponent << fraction_bits(bytes);
  return exponent > 0 && exponent <= 2 * bias(bytes);
}

/* Writes digits * 10^exponent as JavaScript does. */
static void write_digits(char *text, uint64_t digits, int exponent) {
  char all[24];
  int count = snprintf(all, sizeof all, "%llu", (unsigned long long)digits);
  const int magnitude = count + exponent - 1;
  const int is_plain = magnitude >= -6 && magnitude < 21;
  const int point = is_plain ? magnitude + 1 : 1;
  while (all[count - 1] == '0') count--;
  for (int i = point > 0 ? 0 : point - 1; i < count || i < point; i++) {
    if (i == point) *text++ = '.';
    *text++ = i >= 0 && i < count ? all[i] : '0';
  }
  *text = '\0';
  if (!is_plain) snprintf(text, sizeof "e-2147483648", "e%+d", magnitude);
}

void mr_decimal_format(char text[MR_DECIMAL_TEXT], uint32_t bytes, uint64_t bits) {
  const uint64_t one = UINT64_C(1) << fraction_bits(bytes);
  const uint64_t fraction = bits & (one - 1);
  const int biased = (int)(bits >> fraction_bits(bytes)) & (2 * bias(bytes) + 1);
  int exponent = (biased == 0 ? 1 : biased) - bias(bytes) - fraction_bits(bytes);
  if (biased == 0 && fraction == 0) {
    strcpy(text, "0");
    return;
  }
  if (bits >> (8 * bytes - 1) != 0) *text++ = '-';
  if (biased > 2 * bias(bytes)) {
    strcpy(text, fraction == 0 ? "Infinity" : "NaN");
    return;
  }
  const uint64_t digits = convert(biased == 0 ? fraction : one + fraction, &exponent, 2, 10, bytes == 4 ? 1000000 : 100000000000000);
  write_digits(text, digits, exponent);
}
