/** What was received is not a message of the API. */
export class DecodeError extends Error {
  override readonly name = "DecodeError";
}
