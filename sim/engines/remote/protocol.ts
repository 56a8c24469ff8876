/** The numbers of the remote protocol, as firmware/include/metalraft/remote.h describes it. */

export const PROTOCOL = 1;

export const FrameKind = {
  HELLO: 1,
  CREATE: 2,
  CALL: 3,
  CALL_BYTES: 4,
  PEEK: 5,
  RELEASE: 6,
  QUIT: 7,
  RESPONSE: 8,
  TAPE: 9,
  REPLY: 16,
  FAULT: 17,
  /** The frame kind of an effect, to which the import's number is added. */
  EFFECT: 64,
} as const;

/** Flags of a CALL's kind. */
export const FrameFlag = { CHECK: 0x1000, DIGEST: 0x2000 } as const;

/** The requests of a TAPE frame. */
export const TapeRequest = { END: 0, BEGIN: 1, MARK: 2 } as const;

/** The kind of fault in a FAULT frame: metalraft_fault_kind of core.h. */
export const FaultKind = {
  DIGEST: 1,
  MODULE: 2,
  ABI: 3,
  PLAN: 4,
  ARENA: 5,
  TRAP: 6,
  INVARIANT: 7,
  LENGTH: 8,
} as const;

/** Bytes before the contents of a frame, and of a reply. */
export const FRAME_HEADER = 8;
export const REPLY_HEADER = 16;
/** The bytes before the Node struct in the reply to a CREATE. */
export const CREATED_HEADER = 8;
