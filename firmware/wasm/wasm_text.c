#include "wasm_text.h"

#include <stdio.h>
#include <string.h>

#include "decimal.h"
#include "wasm_machine.h"

/* A field of a signature, such as `zone:u8`. */
typedef struct field {
  const char *name;
  uint32_t name_length;
  /* The first letter of bool, i, u, f or text. */
  char kind;
  /* Its size; for a text, its bound. */
  uint32_t bytes;
} field;

static uint32_t word_length(const char *text) { return (uint32_t)strcspn(text, " "); }

static const char *skip_blanks(const char *text) {
  while (*text == ' ') text++;
  return text;
}

static const char *next_word(const char *text) { return skip_blanks(text + word_length(text)); }

static int is_word(const char *text, const char *word) {
  return word_length(text) == word_length(word) && memcmp(text, word, word_length(word)) == 0;
}

/* Takes a field off a signature. Returns 0 at the arrow, and at the end. */
static int take_field(const char **rest, field *taken) {
  const char *type = *rest + strcspn(*rest, ": ");
  uint32_t number = 0;
  if (*type++ != ':') return 0;
  for (const char *at = type; *at > ' '; at++) number = *at <= '9' ? 10 * number + (uint32_t)(*at - '0') : 0;
  *taken = (field){*rest, (uint32_t)(type - 1 - *rest), *type, *type == 't' ? number : *type == 'b' ? 1 : number / 8};
  *rest = next_word(type);
  return taken->kind == 't' || (taken->bytes >= 1 && taken->bytes <= 8);
}

static const char *find_in(mr_wasm_span calls, const char *line, uint32_t *selector) {
  const char *signature;
  do signature = mr_wasm_next_row(&calls, selector);
  while (signature != NULL && !is_word(next_word(signature), line));
  return signature;
}

static const char *find_call(const metalraft_machine *machine, const char *line, uint32_t *selector) {
  const mr_wasm_machine *wasm = mr_wasm_machine_of(machine);
  return wasm == NULL ? NULL : find_in(wasm->running->calls, line, selector);
}

int mr_wasm_file_has_call(const metalraft_machine *machine, const char *line) {
  const mr_wasm_machine *wasm = mr_wasm_machine_of(machine);
  uint32_t selector;
  for (unsigned i = 0; wasm != NULL && i < MR_WASM_FILES; i++) {
    if (find_in(wasm->files[i].calls, line, &selector) != NULL) return 1;
  }
  return 0;
}

const char *mr_wasm_signature(const metalraft_machine *machine, const char *line) {
  uint32_t selector;
  return find_call(machine, line, &selector);
}

static int put(metalraft_buffer *call, uint64_t value, uint32_t bytes) {
  if (bytes > call->capacity - call->length) return 0;
  for (; bytes > 0; bytes--, value >>= 8) call->bytes[call->length++] = (uint8_t)value;
  return 1;
}

static uint64_t highest(const field *integer) { return UINT64_MAX >> (64 - 8 * integer->bytes + (integer->kind == 'i')); }

static int parse_integer(const char *word, const field *integer, uint64_t *value) {
  const int is_negative = *word == '-' && integer->kind == 'i';
  const char *at = word + is_negative;
  *value = 0;
  do {
    const uint32_t digit = (uint32_t)(*at++ - '0');
    if (digit > 9 || *value > (highest(integer) + (uint64_t)is_negative - digit) / 10) return 0;
    *value = 10 * *value + digit;
  } while (*at != ' ' && *at != '\0');
  if (is_negative) *value = 0 - *value;
  return 1;
}

/* A word, or a text in double quotes. Returns the rest of the line; NULL if it does not fit. */
static const char *put_text(metalraft_buffer *call, const char *word, uint32_t max_bytes) {
  const uint32_t quote = *word == '"';
  const char *text = word + quote;
  const uint32_t length = (uint32_t)strcspn(text, quote ? "\"" : " ");
  int fits = length <= max_bytes && (!quote || is_word(text + length, "\"")) && put(call, length, 1);
  for (uint32_t i = 0; i < length && fits; i++) fits = put(call, (uint8_t)text[i], 1);
  return fits ? next_word(text + length) : NULL;
}

static const char *put_argument(metalraft_buffer *call, const char *word, const field *parameter) {
  uint64_t value = is_word(word, "true") || is_word(word, "1");
  if (*word == '\0') return NULL;
  if (parameter->kind == 't') return put_text(call, word, parameter->bytes);
  const int fits = parameter->kind == 'b'   ? value || is_word(word, "false") || is_word(word, "0")
                   : parameter->kind == 'f' ? mr_decimal_parse(word, parameter->bytes, &value)
                                            : parse_integer(word, parameter, &value);
  return fits && put(call, value, parameter->bytes) ? next_word(word) : NULL;
}

int mr_wasm_encode(const metalraft_machine *machine, const char *line, metalraft_buffer *call) {
  uint32_t selector = 0;
  field parameter;
  const char *signature = find_call(machine, line, &selector);
  call->length = 0;
  if (signature == NULL || !put(call, selector, 4)) return 0;
  const char *parameters = next_word(next_word(signature));
  line = next_word(line);
  while (line != NULL && take_field(&parameters, &parameter)) line = put_argument(call, line, &parameter);
  return line != NULL && *line == '\0';
}

static void format_scalar(char text[MR_DECIMAL_TEXT], const field *scalar, const uint8_t *bytes) {
  const int is_negative = scalar->kind == 'i' && bytes[scalar->bytes - 1] >= 0x80;
  uint64_t value = is_negative ? UINT64_MAX : 0;
  for (uint32_t i = scalar->bytes; i > 0; i--) value = value << 8 | bytes[i - 1];
  if (scalar->kind == 'f') mr_decimal_format(text, scalar->bytes, value);
  else if (scalar->kind == 'b') strcpy(text, value ? "true" : "false");
  else snprintf(text, MR_DECIMAL_TEXT, "%s%llu", is_negative ? "-" : "", (unsigned long long)(is_negative ? 0 - value : value));
}

static void print_text(const char *text, mr_wasm_print *print, void *context) {
  print(context, (const uint8_t *)text, (uint32_t)strlen(text));
}

void mr_wasm_print_result(const char *signature, const uint8_t *result, uint32_t length, mr_wasm_print *print, void *context) {
  const char *fields = next_word(signature + strcspn(signature, "-"));
  char text[MR_DECIMAL_TEXT];
  field each;
  for (uint32_t at = 0, bytes; at < length && take_field(&fields, &each); at += bytes) {
    bytes = each.kind == 't' ? 1u + result[at] : each.bytes;
    if (bytes > length - at) return;
    if (at > 0) print_text(" ", print, context);
    print(context, (const uint8_t *)each.name, each.name_length);
    if (each.name_length > 0) print_text("=", print, context);
    if (each.kind == 't') {
      print_text("\"", print, context);
      print(context, result + at + 1, bytes - 1);
    } else {
      format_scalar(text, &each, result + at);
    }
    print_text(each.kind == 't' ? "\"" : text, print, context);
  }
}

void mr_wasm_print_usage(const char *signature, mr_wasm_print *print, void *context) {
  const char *name = next_word(signature);
  const uint32_t to_arrow = (uint32_t)strcspn(name, "-");
  if (to_arrow > 0) print(context, (const uint8_t *)name, to_arrow - 1);
}

void mr_wasm_print_names(const metalraft_machine *machine, mr_wasm_print *print, void *context) {
  mr_wasm_span calls = mr_wasm_machine_of(machine)->running->calls;
  uint32_t selector;
  for (const char *signature; (signature = mr_wasm_next_row(&calls, &selector)) != NULL;) {
    print(context, (const uint8_t *)next_word(signature), word_length(next_word(signature)));
    print_text(", ", print, context);
  }
}
