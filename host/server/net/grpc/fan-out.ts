import type { Draft } from "../protobuf/schema.js";

/**
 * Several answers of a stream that differ only in one number, as an event does for many watches. The rest is encoded once. Only calls
 * with several requests have them, so the JSON gateway never sees any.
 */
export class FanOut<Message> {
  /**
   * @param common all fields but that one
   * @param field its name
   * @param values its value in each answer. They are taken out as they are sent: a stream that waits still holds its last answer
   */
  constructor(
    readonly common: Draft<Message>,
    readonly field: keyof Message & string,
    readonly values: number[],
  ) {}
}
