#pragma once
unsigned long strtoul(const char *text, char **end, int base);
double strtod(const char *text, char **end);
unsigned long long strtoull(const char *text, char **end, int base);
