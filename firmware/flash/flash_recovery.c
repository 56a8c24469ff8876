/*
 * Opening: finds the newest sector, and from its header the oldest live one, and replays the records in between. The
 * log must be whole: numbers without a gap, every sector's header equal to the state after the records before it, every
 * live entry and piece at its offset.
 */
#include <string.h>

#include "bytes.h"
#include "flash_state.h"

/* A record of at most a few words, read whole. */
static int read_small(const mr_flash_log *log, uint32_t address, const flash_record *record, uint8_t *into,
                      uint32_t length) {
  if (record->length != length) return MR_FLASH_DAMAGED;
  return mr_flash_read(log, address + FLASH_RECORD_HEADER, into, length);
}

static int replay_hard_state(mr_flash_log *log, const flash_record *record, uint32_t address) {
  uint8_t body[FLASH_HARD_STATE_BODY];
  const int result = read_small(log, address, record, body, sizeof body);
  if (result == MR_FLASH_OK) mr_flash_set_hard_state(log, record->index, mr_get_u32(body));
  return result;
}

static int replay_entry(mr_flash_log *log, const flash_record *record, uint32_t address) {
  if (record->kind == FLASH_ENTRY) {
    if (record->index != log->state.last + 1) return MR_FLASH_DAMAGED;
    log->state.last = record->index;
    if (log->state.last - log->state.compacted > MR_FLASH_ENTRIES) return MR_FLASH_BAD_GEOMETRY;
  }
  if (record->index <= log->state.compacted || record->index > log->state.last) return MR_FLASH_DAMAGED;
  *mr_flash_entry_slot(log, record->index) = flash_location(address);
  return MR_FLASH_OK;
}

static int replay_piece(mr_flash_log *log, const flash_record *record, uint32_t address) {
  const uint32_t id = (uint32_t)(record->index >> 32);
  if ((uint32_t)record->index >= MR_FLASH_PIECES) return MR_FLASH_BAD_GEOMETRY;
  if (id != log->state.snapshot_id && id != log->incoming_id) {
    log->incoming_id = id;
    memset(log->incoming, 0, sizeof log->incoming);
  }
  mr_flash_moved(log, record, address);
  return MR_FLASH_OK;
}

static int replay_commit(mr_flash_log *log, const flash_record *record, uint32_t address) {
  uint8_t body[FLASH_COMMIT_BODY];
  const int result = read_small(log, address, record, body, sizeof body);
  if (result != MR_FLASH_OK) return result;
  const uint32_t length = mr_get_u32(body + 12);
  if (length > MR_FLASH_IMAGE_BYTES) return MR_FLASH_BAD_GEOMETRY;
  mr_flash_do_commit(log, record->index, mr_get_u64(body), mr_get_u32(body + 8), length);
  if (mr_get_u32(body + 16) == 0) return MR_FLASH_OK;
  mr_flash_do_truncate(log, log->state.compacted + 1, 0);
  return mr_flash_do_compact(log, record->index, 0);
}

static int replay(mr_flash_log *log, const flash_record *record, uint32_t address) {
  switch (record->kind) {
    case FLASH_HARD_STATE:
      return replay_hard_state(log, record, address);
    case FLASH_ENTRY:
    case FLASH_MOVED:
      return replay_entry(log, record, address);
    case FLASH_TRUNCATE:
      /* A truncation never lengthens the log. */
      if (record->index == 0 || record->index > log->state.last) return MR_FLASH_DAMAGED;
      return mr_flash_do_truncate(log, record->index, 0);
    case FLASH_COMPACT:
      return record->index < log->state.compacted ? MR_FLASH_DAMAGED : mr_flash_do_compact(log, record->index, 0);
    case FLASH_PIECE_OF_IMAGE:
    case FLASH_PIECE_MOVED:
      return replay_piece(log, record, address);
    case FLASH_COMMIT:
      return replay_commit(log, record, address);
    default:
      /* TAIL: what it says was looked at before. */
      return MR_FLASH_OK;
  }
}

/* Whether a partition without a single header may be taken for an empty one: it is blank, but for what an erase and the
 * first header that were cut short can have left at the start of sectors. Returns OK or FOREIGN, or an error. */
static int expect_empty(const mr_flash_log *log) {
  const uint32_t size = log->device->sector_size;
  for (uint32_t number = 0; number < log->device->sector_count; number++) {
    uint8_t mark[FLASH_MARK_BYTES];
    uint32_t end;
    const uint32_t address = number * size;
    int result = mr_flash_read(log, address, mark, sizeof mark);
    if (result == MR_FLASH_OK) result = mr_flash_find_blank(log, address + FLASH_FIRST_RECORD, address + size, &end);
    if (result != MR_FLASH_OK) return result;
    if (end > address + FLASH_FIRST_RECORD) return MR_FLASH_FOREIGN;
    for (uint32_t i = 0; i < sizeof mark; i++) {
      /* Programming has cleared some of the bits that it was to clear, and no others. */
      if ((mark[i] & mr_flash_mark[i]) != mr_flash_mark[i]) return MR_FLASH_FOREIGN;
    }
  }
  return MR_FLASH_OK;
}

/* The same for a partition with the marks of encrypted flash, where blank space cannot be seen: no first record is there that
 * has lost its header. */
static int expect_no_record(const mr_flash_log *log) {
  const flash_header first = {.number = 1, .sequence = 1};
  flash_walk walk;
  flash_record record;
  uint32_t address;
  mr_flash_walk_begin(log, &first, UINT64_MAX, &walk);
  const int found = mr_flash_walk_next(log, &walk, &record, &address);
  return found > 0 ? MR_FLASH_DAMAGED : found;
}

/* Finds the newest sector; 0 if there is none. Returns OK or an error. */
static int find_newest(mr_flash_log *log, flash_header *newest) {
  newest->number = 0;
  int other = MR_FLASH_OK;
  int has_encrypted_mark = 0;
  for (uint32_t sector = 0; sector < log->device->sector_count; sector++) {
    uint8_t bytes[FLASH_FIRST_RECORD];
    flash_header header;
    const int result = mr_flash_read(log, sector * log->device->sector_size, bytes, sizeof bytes);
    if (result != MR_FLASH_OK) return result;
    has_encrypted_mark |= memcmp(bytes, mr_flash_encrypted_mark, FLASH_MARK_BYTES) == 0;
    const enum flash_header_result found = mr_flash_decode_header(bytes + FLASH_MARK_BYTES, log, &header);
    if (found == FLASH_HEADER_OTHER_NODE) other = MR_FLASH_OTHER_NODE;
    if (found == FLASH_HEADER_OTHER_FORMAT) other = MR_FLASH_BAD_GEOMETRY;
    if (found != FLASH_HEADER_SOUND || header.number % log->device->sector_count != sector) continue;
    if (header.number > newest->number) *newest = header;
  }
  log->is_encrypted = log->device->is_encrypted || has_encrypted_mark;
  if (other != MR_FLASH_OK || newest->number != 0) return other;
  return has_encrypted_mark ? expect_no_record(log) : expect_empty(log);
}

/* The facts about the ring in a sector's records. */
typedef struct survey {
  /* The oldest live sector, as of the sector's last record. */
  uint32_t tail;
  /* Whether there is nothing in it but copies. */
  int copies_only;
} survey;

static int look_at(const mr_flash_log *log, const flash_header *header, survey *found) {
  flash_walk walk;
  flash_record record;
  uint32_t address;
  int result;
  found->tail = header->tail;
  found->copies_only = 1;
  mr_flash_walk_begin(log, header, UINT64_MAX, &walk);
  while ((result = mr_flash_walk_next(log, &walk, &record, &address)) > 0) {
    if (record.kind == FLASH_TAIL && record.index > found->tail) found->tail = (uint32_t)record.index;
    if (record.kind != FLASH_MOVED && record.kind != FLASH_PIECE_MOVED) found->copies_only = 0;
  }
  return result;
}

/*
 * Finds the tail, and leaves out the newest sectors if few are free and they hold only copies: power was lost while the
 * oldest sector was cleaned, whose records are still there. A sector whose header says more of the tail than the one
 * before it is needed, since sectors may have been erased because of what it says.
 */
static int find_ends(mr_flash_log *log, const flash_header *newest) {
  flash_header header = *newest;
  survey here, before;
  log->stale = header.number;
  int result = look_at(log, &header, &here);
  /* The live sectors fit the ring. That bounds every loop over their numbers. */
  const int fits = here.tail != 0 && header.number - here.tail < log->device->sector_count && header.number <= INT32_MAX;
  if (result == MR_FLASH_OK && !fits) return MR_FLASH_DAMAGED;
  while (result == MR_FLASH_OK) {
    flash_header previous;
    uint32_t number = header.number;
    int found = 0;
    if (here.copies_only == 0 || log->device->sector_count - (number + 1 - here.tail) >= FLASH_SAFE_SECTORS) break;
    while (found == 0 && --number >= here.tail) found = mr_flash_read_header(log, number, &previous);
    if (found <= 0) {
      result = found;
      break;
    }
    result = look_at(log, &previous, &before);
    if (result != MR_FLASH_OK || before.tail != here.tail) break;
    header = previous;
    here = before;
  }
  log->newest = header.number;
  log->current = header.number;
  log->tail = here.tail;
  log->durable_tail = here.tail;
  return result;
}

/* Replays the sectors from the tail to the newest. */
static int replay_sectors(mr_flash_log *log) {
  flash_header header, next;
  int found = 0;
  uint32_t number = log->tail;
  for (; found == 0 && number <= log->newest; number++) found = mr_flash_read_header(log, number, &header);
  if (found <= 0) return found < 0 ? found : MR_FLASH_DAMAGED;
  log->state = header.state;
  if (log->state.last - log->state.compacted > MR_FLASH_ENTRIES || log->state.snapshot_length > MR_FLASH_IMAGE_BYTES) {
    return MR_FLASH_BAD_GEOMETRY;
  }
  while (found > 0) {
    found = 0;
    for (; found == 0 && number <= log->newest; number++) found = mr_flash_read_header(log, number, &next);
    if (found < 0) return found;
    flash_walk walk;
    flash_record record;
    uint32_t address;
    int walked;
    mr_flash_walk_begin(log, &header, found ? next.sequence : UINT64_MAX, &walk);
    while ((walked = mr_flash_walk_next(log, &walk, &record, &address)) > 0) {
      walked = replay(log, &record, address);
      if (walked != MR_FLASH_OK) return walked;
    }
    if (walked < 0) return walked;
    log->sequence = walk.sequence;
    log->origin = header.origin;
    log->position = walk.last_end - mr_flash_sector_address(log, header.number);
    if (found && (walk.sequence != next.sequence || memcmp(&log->state, &next.state, sizeof next.state) != 0)) {
      return MR_FLASH_DAMAGED;
    }
    header = next;
  }
  return MR_FLASH_OK;
}

/* Checks that all that is live was found, and counts what it takes. */
static int check_live(mr_flash_log *log) {
  /* The next index would overflow. */
  if (log->state.last == UINT64_MAX) return MR_FLASH_DAMAGED;
  for (uint64_t index = log->state.compacted + 1; index <= log->state.last; index++) {
    uint32_t size;
    const uint32_t address = flash_address(*mr_flash_entry_slot(log, index));
    if (address == 0) return MR_FLASH_DAMAGED;
    const int result = mr_flash_size_at(log, address, &size);
    if (result != MR_FLASH_OK) return result;
    log->entry_bytes += size;
  }
  for (uint32_t piece = 0; piece < mr_flash_pieces_of(log->state.snapshot_length); piece++) {
    if (log->pieces[piece] == 0) return MR_FLASH_DAMAGED;
  }
  return MR_FLASH_OK;
}

/* Where writing goes on: after what is there, on a page of its own if something torn is. On encrypted flash a
 * torn record cannot be seen, so writing goes on in the next sector. */
static int find_position(mr_flash_log *log) {
  const uint32_t start = mr_flash_sector_address(log, log->current);
  const uint32_t from = start + log->position;
  uint32_t end;
  if (log->is_encrypted) {
    log->position = log->device->sector_size;
    return MR_FLASH_OK;
  }
  const int result = mr_flash_find_blank(log, from, start + log->device->sector_size, &end);
  if (result == MR_FLASH_OK && end > from) log->position = flash_round_up(end - start, FLASH_PAGE);
  return result;
}

static int recover(mr_flash_log *log) {
  flash_header newest;
  int result = find_newest(log, &newest);
  if (result != MR_FLASH_OK || newest.number == 0) return result;
  result = find_ends(log, &newest);
  if (result == MR_FLASH_OK) result = replay_sectors(log);
  if (result == MR_FLASH_OK) result = check_live(log);
  if (result == MR_FLASH_OK) result = find_position(log);
  log->incoming_id = 0;
  return result;
}

/* Bytes of records that the sectors hold for certain, however the records fall: of each sector, all but what the longest
 * record leaves unused at its end. 0 if the geometry is not usable. */
static uint32_t capacity(const mr_flash_device *device, const mr_flash_config *config) {
  const uint32_t piece = flash_record_size(MR_FLASH_PIECE);
  const uint32_t entry = flash_record_size(config->max_entry);
  const uint32_t longest = entry > piece ? entry : piece;
  if (device->sector_size % FLASH_UNIT != 0 || device->sector_size < 512 || device->sector_size > 65536) return 0;
  const uint32_t room = device->sector_size - FLASH_FIRST_RECORD - FLASH_TAIL_ROOM;
  if (longest > room || device->sector_count <= FLASH_SPARE_SECTORS) return 0;
  if ((mr_flash_location)~0u / device->sector_count < device->sector_size / FLASH_UNIT) return 0;
  return (device->sector_count - FLASH_SPARE_SECTORS) * (room - longest + FLASH_UNIT);
}

int mr_flash_log_open(mr_flash_log *log, const mr_flash_device *device, const mr_flash_config *config) {
  memset(log, 0, sizeof *log);
  log->device = device;
  log->config = *config;
  log->tail = 1;
  log->durable_tail = 1;
  log->sequence = 1;
  const uint32_t image = mr_flash_pieces_of(config->image_bytes) * flash_record_size(MR_FLASH_PIECE);
  const uint32_t images = 2 * (image + flash_record_size(MR_FLASH_LABEL));
  const uint32_t bytes = capacity(device, config);
  if (config->image_bytes > MR_FLASH_IMAGE_BYTES || bytes < images + flash_record_size(config->max_entry)) {
    return log->failure = MR_FLASH_BAD_GEOMETRY;
  }
  log->entry_limit = bytes - images;
  return log->failure = recover(log);
}

/* Whether the start of an erased sector reads as blank. */
static int reads_blank(const mr_flash_device *device, uint32_t sector) {
  uint8_t bytes[FLASH_MARK_BYTES];
  if (device->read(device->context, sector * device->sector_size, bytes, sizeof bytes) != 0) return 1;
  for (uint32_t i = 0; i < sizeof bytes; i++) {
    if (bytes[i] != 0xff) return 0;
  }
  return 1;
}

int mr_flash_log_format(const mr_flash_device *device) {
  /* A few sectors that do not read as blank are worn; if none does, the flash is encrypted. */
  int is_encrypted = 1;
  for (uint32_t sector = 0; sector < device->sector_count; sector++) {
    if (device->erase(device->context, sector) != 0) return MR_FLASH_DEVICE;
    if (reads_blank(device, sector)) is_encrypted = 0;
  }
  for (uint32_t sector = 0; is_encrypted && sector < device->sector_count; sector++) {
    const uint32_t address = sector * device->sector_size;
    if (device->program(device->context, address, mr_flash_encrypted_mark, FLASH_MARK_BYTES) != 0) return MR_FLASH_DEVICE;
  }
  return device->sync == NULL || device->sync(device->context) == 0 ? MR_FLASH_OK : MR_FLASH_DEVICE;
}
