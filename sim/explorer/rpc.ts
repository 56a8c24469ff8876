/** Calls from the page to its worker: numbered messages, whose responses come in any order. */

import type { Api } from "./api.js";

export type Method = { [Name in keyof Api]: Api[Name] extends (...args: never[]) => unknown ? Name : never }[keyof Api];

export interface Call {
  readonly id: number;
  readonly method: Method;
  readonly args: readonly unknown[];
}

export type Reply =
  | { readonly id: number; readonly result: unknown }
  | { readonly id: number; readonly error: string }
  /** Announces that the worker has loaded the core. */
  | { readonly id: 0; readonly core: { readonly sha256: string; readonly bytes: number } };

/** The API as the page sees it: every response comes later. */
export type Remote = {
  readonly [Name in Method]: (...args: Parameters<Api[Name]>) => Promise<Awaited<ReturnType<Api[Name]>>>;
};
