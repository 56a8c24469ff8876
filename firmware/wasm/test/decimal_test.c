/* Compares decimal.c with the C library, on numbers drawn from a seed. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "decimal.h"
#include "random.h"

#define NUMBERS 5000u

static void expect(int holds, const char *text) {
  if (holds) return;
  fprintf(stderr, "wrong: %s\n", text);
  exit(1);
}

static void compare(const char *word) {
  const double wide = strtod(word, NULL);
  const float narrow = strtof(word, NULL);
  char own[MR_DECIMAL_TEXT], wanted[MR_DECIMAL_TEXT];
  uint64_t bits;
  expect(mr_decimal_parse(word, 8, &bits) && memcmp(&bits, &wide, 8) == 0, word);
  mr_decimal_format(own, 8, bits);
  snprintf(wanted, sizeof wanted, "%.14e", wide);
  expect(strtod(own, NULL) == strtod(wanted, NULL), own);
  if (wide * wide > 1e76 || wide * wide < 1e-74) return;
  expect(mr_decimal_parse(word, 4, &bits) && memcmp(&bits, &narrow, 4) == 0, word);
  mr_decimal_format(own, 4, bits);
  snprintf(wanted, sizeof wanted, "%.6e", (double)narrow);
  expect(strtod(own, NULL) == strtod(wanted, NULL), own);
}

int main(void) {
  static const char *const good[] = {"0", "17.30", ".5", "+5.", "-0.000001", "1e21", "0.99999999999999999999999", "123456789012345678901234"};
  static const char *const bad[] = {"", "-", ".", "1.2.3", "1e", "1,5", "0x10", "nan", "1e309", "1e-400", "1e99999999999"};
  uint64_t state = 1, bits;
  for (size_t i = 0; i < sizeof good / sizeof good[0]; i++) compare(good[i]);
  for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) expect(!mr_decimal_parse(bad[i], 8, &bits), bad[i]);
  expect(!mr_decimal_parse("1e39", 4, &bits), "1e39");
  for (uint32_t i = 0; i < NUMBERS; i++) {
    char word[64];
    const int span = i % 10 == 0 ? 290 : 20;
    const long whole = (long)(mr_random(&state) % 2000000) - 1000000;
    const unsigned long fraction = mr_random(&state) >> i % 32;
    snprintf(word, sizeof word, "%ld.%lue%d", whole, fraction, (int)(mr_random(&state) % (uint32_t)(2 * span)) - span);
    compare(word);
  }
  return 0;
}
