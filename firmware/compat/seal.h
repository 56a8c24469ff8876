/* Deprecated: the names that aead.h had in 0.1.0. */
#ifndef MR_SEAL_H
#define MR_SEAL_H

#include "aead.h"

#define MR_SEAL_BYTES MR_AEAD_BYTES
#define MR_SEAL_HANDSHAKE MR_AEAD_HANDSHAKE
#define MR_SEAL_KEY MR_AEAD_KEY
#define MR_SEAL_RANDOM MR_AEAD_RANDOM
#define MR_SEAL_KEYS MR_AEAD_KEYS
#define MR_SEAL_KEYS_TEXT MR_AEAD_KEYS_TEXT
#define MR_SEAL_MESSAGE MR_AEAD_MESSAGE
#define MR_SEAL_SPOKEN MR_AEAD_SPOKEN
#define MR_SEAL_UNKNOWN MR_AEAD_UNKNOWN
#define MR_SEAL_REFUSED MR_AEAD_REFUSED

#define mr_seal mr_aead
#define mr_seal_answer mr_aead_result
#define mr_seal_ask mr_aead_handshake
#define mr_seal_begin mr_aead_begin
#define mr_seal_has_session mr_aead_has_session
#define mr_seal_is_sealed mr_aead_is_sealed
#define mr_seal_open mr_aead_open
#define mr_seal_opened mr_aead_opened
#define mr_seal_want mr_aead_want
#define mr_seal_wrap mr_aead_wrap

#endif
