/* base/shell_word.h: the words of a printed command. */
#ifndef HF_BASE_SHELL_WORD_H
#define HF_BASE_SHELL_WORD_H

#include "base/bytes.h"

/* Quotes a text as one word of a shell command that people are to paste: in
 * single quotes where it needs them, invisible bytes as $'\xXX' (bash, zsh and
 * ksh read that). False: out is too small, and no command should be shown. */
bool hf_shell_word(const char *text, char *out, size_t size);
/* Appends a space and the quoted text, without the credentials of a URL. */
void hf_shell_word_add(struct hf_buf *line, const char *text);

#endif
