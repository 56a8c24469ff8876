/** The second newest configuration that has left the window. */

/**
 * The header of the configuration before the one at the Node's `baseOffset`. The configuration follows in wire form.
 */
// @ts-ignore: decorator
@final @unmanaged
export class EarlierConfiguration {
  /** Index of its entry, which is committed. `index <= baseIndex`; they are equal if no earlier one is known. */
  index: u64;
}
