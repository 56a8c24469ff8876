/** The part of Standard Schema, version 1, that machines use, and the types that follow from a machine's schemas. */

export interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

export type SchemaResult<Output = unknown> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

/** A schema of zod, valibot, ArkType, or any other library that implements Standard Schema. */
export interface InputSchema<Input = unknown, Output = Input> {
  readonly "~standard": {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

/** The schemas of a machine, by the name of a command or a query. */
export type Inputs = Readonly<Record<string, InputSchema>>;
export type NoInputs = Record<never, never>;

type InputOf<Schema> = Schema extends InputSchema<infer Input, unknown> ? Input : never;

/** The input that the handler of a name gets: the output of its schema, if it has one. */
export type OutputOf<I, Name> = Name extends keyof I
  ? I[Name] extends InputSchema<unknown, infer Output>
    ? Output
    : never
  : unknown;

/** The caller that handlers get from a machine with the schema `S`. */
export type CallerOf<S> = S extends InputSchema<unknown, infer Output> ? Output : unknown;

/** The caller that calls give to a machine with the caller's schema `S`. It is `unknown` only without a schema. */
export type GivenCallerOf<S> = [S] extends [InputSchema<infer Input, unknown>]
  ? unknown extends Input
    ? NonNullable<unknown> | null
    : Input
  : unknown;

/** Handlers as their callers see them: each handler with a schema takes the schema's input. `~types` exists only in the type, for `simulate`. */
export type WithInputs<Handlers, I> = [keyof I] extends [never]
  ? Handlers
  : {
      readonly [Name in keyof Handlers]: Name extends keyof I
        ? Handlers[Name] extends (state: infer State, input: never, ...rest: infer Rest) => infer Result
          ? ((state: State, input: InputOf<I[Name]>, ...rest: Rest) => Result) & {
              readonly "~types"?: { readonly output: OutputOf<I, Name> };
            }
          : never
        : Handlers[Name];
    };
