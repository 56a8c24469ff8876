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
  /* The line of its enum, or NULL. */
  const char *members;
} field;

/* A position among the parameters and results of a signature. */
typedef struct cursor {
  const char *name;
  const char *rest;
  uint32_t position;
  mr_wasm_span enums;
} cursor;

static uint32_t word_length(const char *text) { return (uint32_t)strcspn(text, " "); }

static const char *skip_blanks(const char *text) {
  while (*text == ' ') text++;
  return text;
}

static const char *next_word(const char *text) { return skip_blanks(text + word_length(text)); }

static int is_word(const char *text, const char *word) {
  return word_length(text) == word_length(word) && memcmp(text, word, word_length(word)) == 0;
}

static uint32_t number_at(const char *digits) {
  uint32_t number = 0;
  for (; *digits >= '0' && *digits <= '9'; digits++) number = 10 * number + (uint32_t)(*digits - '0');
  return number;
}

/* Whether a word is a name, a separator, and then something else. */
static int has_name(const char *word, const char *name, char separator) {
  return strncmp(word, name, word_length(name)) == 0 && word[word_length(name)] == separator;
}

static const char *enum_at(const cursor *at) {
  mr_wasm_span enums = at->enums;
  uint32_t key;
  for (const char *line; (line = mr_wasm_next_row(&enums, &key)) != NULL;) {
    for (const char *word = line; *word != '\0'; word = next_word(word)) {
      if (has_name(word, at->name, '#') && number_at(word + word_length(at->name) + 1) == at->position) return line;
    }
  }
  return NULL;
}

static cursor parameters_of(const metalraft_machine *machine, const char *signature) {
  return (cursor){next_word(signature), next_word(next_word(signature)), 0, mr_wasm_machine_of(machine)->running->enums};
}

/* Takes the next field. Returns 0 at the arrow, and at the end. */
static int take_field(cursor *at, field *taken) {
  const char *type = at->rest + strcspn(at->rest, ": ");
  if (*type++ != ':') return 0;
  const uint32_t number = number_at(type + strcspn(type, "0123456789 "));
  const uint32_t bytes = *type == 't' ? number : *type == 'b' ? 1 : number / 8;
  *taken = (field){at->rest, (uint32_t)(type - 1 - at->rest), *type, bytes, *type == 'i' && bytes == 4 ? enum_at(at) : NULL};
  at->rest = next_word(type);
  at->position++;
  return taken->kind == 't' || (bytes >= 1 && bytes <= 8);
}

static cursor results_of(const metalraft_machine *machine, const char *signature) {
  cursor at = parameters_of(machine, signature);
  field skipped;
  while (take_field(&at, &skipped)) continue;
  at.rest = next_word(at.rest);
  if (is_word(at.rest, "[]")) at.rest = next_word(at.rest);
  return at;
}

/* The word NAME=VALUE after another word of an enum's line; NULL after the last. */
static const char *next_member(const char *word) {
  word = next_word(word);
  return word[strcspn(word, "= ")] == '=' ? word : NULL;
}

static uint32_t value_of(const char *member) {
  const char *value = member + strcspn(member, "=") + 1;
  return *value == '-' ? 0 - number_at(value + 1) : number_at(value);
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

static void print_span(const mr_wasm_printer *out, const char *text, uint32_t length) {
  if (out != NULL) out->print(out->context, (const uint8_t *)text, length);
}

static void print_text(const mr_wasm_printer *out, const char *text) { print_span(out, text, (uint32_t)strlen(text)); }

static void print_number(const mr_wasm_printer *out, int is_negative, uint64_t size) {
  char text[sizeof "-18446744073709551615"];
  snprintf(text, sizeof text, "%s%llu", is_negative ? "-" : "", (unsigned long long)size);
  print_text(out, text);
}

/* Without a buffer, it only checks. */
static int put(metalraft_buffer *call, uint64_t value, uint32_t bytes) {
  if (call == NULL) return 1;
  if (bytes > call->capacity - call->length) return 0;
  for (; bytes > 0; bytes--, value >>= 8) call->bytes[call->length++] = (uint8_t)value;
  return 1;
}

static uint64_t highest(const field *integer) { return UINT64_MAX >> (64 - 8 * integer->bytes + (integer->kind == 'i')); }

/* 16 or more if it is no digit. */
static uint32_t digit_of(char letter) {
  if (letter >= '0' && letter <= '9') return (uint32_t)(letter - '0');
  return (letter | 0x20) >= 'a' ? (uint32_t)((letter | 0x20) - 'a') + 10 : 16;
}

static int parse_integer(const char *word, const field *integer, uint64_t *value) {
  for (const char *member = integer->members; member != NULL && (member = next_member(member)) != NULL;) {
    *value = value_of(member);
    if (has_name(member, word, '=')) return 1;
  }
  const int is_negative = *word == '-' && integer->kind == 'i';
  const char *at = word + is_negative;
  const uint32_t base = at[0] == '0' && (at[1] | 0x20) == 'x' ? 16 : 10;
  if (base == 16) at += 2;
  *value = 0;
  do {
    const uint32_t digit = digit_of(*at++);
    if (digit >= base || *value > (highest(integer) + (uint64_t)is_negative - digit) / base) return 0;
    *value = base * *value + digit;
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

static void print_members(const mr_wasm_printer *out, const char *line) {
  for (const char *member = next_member(line); member != NULL; member = next_member(member)) {
    print_span(out, member, (uint32_t)strcspn(member, "="));
    if (next_member(member) != NULL) print_text(out, ", ");
  }
}

static void print_misfit(const mr_wasm_printer *out, const field *parameter, int is_missing) {
  print_span(out, parameter->name, parameter->name_length);
  print_text(out, is_missing ? " is missing" : " must be ");
  if (is_missing) return;
  if (parameter->members != NULL) {
    print_text(out, "one of ");
    print_members(out, parameter->members);
  } else if (parameter->kind == 't') {
    print_text(out, "a text of at most ");
    print_number(out, 0, parameter->bytes);
    print_text(out, " bytes");
  } else if (parameter->kind == 'b' || parameter->kind == 'f') {
    print_text(out, parameter->kind == 'b' ? "true or false" : "a number");
  } else {
    print_text(out, "a whole number from ");
    print_number(out, parameter->kind == 'i', parameter->kind == 'i' ? highest(parameter) + 1 : 0);
    print_text(out, " to ");
    print_number(out, 0, highest(parameter));
  }
}

/* Returns whether the arguments fit. If not, it prints why. */
static int put_arguments(cursor at, const char *word, metalraft_buffer *call, const mr_wasm_printer *out) {
  for (field parameter; take_field(&at, &parameter);) {
    const char *rest = put_argument(call, word, &parameter);
    if (rest == NULL) {
      print_misfit(out, &parameter, *word == '\0');
      return 0;
    }
    word = rest;
  }
  if (*word != '\0') print_text(out, "there are too many");
  return *word == '\0';
}

int mr_wasm_encode(const metalraft_machine *machine, const char *line, metalraft_buffer *call) {
  uint32_t selector = 0;
  const char *signature = find_call(machine, line, &selector);
  call->length = 0;
  return signature != NULL && put(call, selector, 4) && put_arguments(parameters_of(machine, signature), next_word(line), call, NULL);
}

void mr_wasm_print_misfit(const metalraft_machine *machine, const char *line, const mr_wasm_printer *out) {
  const cursor at = parameters_of(machine, mr_wasm_signature(machine, line));
  if (put_arguments(at, next_word(line), NULL, out)) print_text(out, "they are too long for the console");
}

static void print_scalar(const mr_wasm_printer *out, const field *scalar, const uint8_t *bytes) {
  const int is_negative = scalar->kind == 'i' && bytes[scalar->bytes - 1] >= 0x80;
  uint64_t value = is_negative ? UINT64_MAX : 0;
  char text[MR_DECIMAL_TEXT];
  for (uint32_t i = scalar->bytes; i > 0; i--) value = value << 8 | bytes[i - 1];
  const char *member = scalar->members == NULL ? NULL : next_member(scalar->members);
  while (member != NULL && value_of(member) != (uint32_t)value) member = next_member(member);
  if (member != NULL) {
    print_span(out, member, (uint32_t)strcspn(member, "="));
  } else if (scalar->kind == 'f') {
    mr_decimal_format(text, scalar->bytes, value);
    print_text(out, text);
  } else if (scalar->kind == 'b') {
    print_text(out, value ? "true" : "false");
  } else {
    print_number(out, is_negative, is_negative ? 0 - value : value);
  }
}

int mr_wasm_returns_array(const char *signature) { return strstr(signature, "-> []") != NULL; }

void mr_wasm_print_value(const metalraft_machine *machine, const char *signature, mr_wasm_span *result, const mr_wasm_printer *out) {
  cursor fields = results_of(machine, signature);
  uint32_t at = 0;
  for (field each; at < result->length && take_field(&fields, &each);) {
    const uint32_t bytes = each.kind == 't' ? 1u + result->bytes[at] : each.bytes;
    if (bytes > result->length - at) break;
    if (at > 0) print_text(out, " ");
    print_span(out, each.name, each.name_length);
    if (each.name_length > 0) print_text(out, "=");
    if (each.kind == 't') {
      print_text(out, "\"");
      print_span(out, (const char *)result->bytes + at + 1, bytes - 1);
      print_text(out, "\"");
    } else if (out != NULL) {
      print_scalar(out, &each, result->bytes + at);
    }
    at += bytes;
  }
  /* Bytes that are no value end the result. */
  *result = (mr_wasm_span){result->bytes + at, at == 0 ? 0 : result->length - at};
}

void mr_wasm_print_usage(const metalraft_machine *machine, const char *signature, int has_members, const mr_wasm_printer *out) {
  cursor at = parameters_of(machine, signature);
  print_span(out, at.name, word_length(at.name));
  for (field each; take_field(&at, &each);) {
    print_text(out, " ");
    print_span(out, each.name, each.members == NULL ? word_length(each.name) : each.name_length + 1);
    if (each.members == NULL) continue;
    print_span(out, each.members, word_length(each.members));
    if (!has_members) continue;
    print_text(out, "(");
    print_members(out, each.members);
    print_text(out, ")");
  }
}

void mr_wasm_print_calls(const metalraft_machine *machine, int has_parameters, const mr_wasm_printer *out) {
  for (int is_query = 0; is_query <= 1; is_query++) {
    mr_wasm_span calls = mr_wasm_machine_of(machine)->running->calls;
    uint32_t selector, count = 0;
    print_text(out, is_query ? "; queries: " : "commands: ");
    for (const char *signature; (signature = mr_wasm_next_row(&calls, &selector)) != NULL;) {
      if (mr_wasm_is_query(signature) != is_query) continue;
      if (count++ > 0) print_text(out, ", ");
      if (has_parameters) mr_wasm_print_usage(machine, signature, 0, out);
      else print_span(out, next_word(signature), word_length(next_word(signature)));
    }
    if (count == 0) print_text(out, "none");
  }
}

void mr_wasm_print_names(const metalraft_machine *machine, const mr_wasm_printer *out) {
  mr_wasm_span calls = mr_wasm_machine_of(machine)->running->calls;
  uint32_t selector;
  for (const char *signature; (signature = mr_wasm_next_row(&calls, &selector)) != NULL;) {
    print_span(out, next_word(signature), word_length(next_word(signature)));
    print_text(out, ", ");
  }
}
