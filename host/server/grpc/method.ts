/** The methods of a service, with the types that its .proto file gives them. */

import type { DescMessage, DescMethod, DescService, MessageShape } from "#included/protobuf";
import type { DraftOf, Fields } from "../protobuf/codec.js";
import type { Call } from "./call.js";

/**
 * Several responses of a stream that differ in one number, as an event does for many watches. The rest is encoded
 * once. Only calls with several requests have them, so the JSON gateway never sees any.
 */
export class FanOut<Response> {
  /**
   * @param common the fields that all responses share
   * @param field the name of the field that differs
   * @param values its value in each response. They are removed as they are sent: a waiting stream still holds its last response
   */
  constructor(
    readonly common: Response,
    readonly field: keyof Response & string,
    readonly values: number[],
  ) {}
}

/** The names of a service's methods, as the .proto file spells them. */
export type MethodName<Service extends DescService> = Capitalize<keyof Service["method"] & string>;
export type MethodOf<Service extends DescService, Name extends string> = Service["method"][Uncapitalize<Name>];

type InputOf<Type extends DescMethod> = Type["methodKind"] extends "bidi_streaming"
  ? AsyncIterable<MessageShape<Type["input"]>>
  : MessageShape<Type["input"]>;
type OutputOf<Type extends DescMethod> = Type["methodKind"] extends "unary"
  ? Promise<DraftOf<Type["output"]>>
  : AsyncIterable<DraftOf<Type["output"]> | FanOut<DraftOf<Type["output"]>>>;

/** The handlers of a service. A method without a handler is unimplemented. */
export type Implementation<Service extends DescService> = {
  readonly [Name in MethodName<Service>]?: (
    input: InputOf<MethodOf<Service, Name>>,
    call: Call,
  ) => OutputOf<MethodOf<Service, Name>>;
};

export type Unary = (request: unknown, call: Call) => Promise<Fields>;
export type Streaming = (requests: AsyncIterable<unknown>, call: Call) => AsyncIterable<Fields | FanOut<Fields>>;

/** A method with its handler, for the transports. */
export type Method = {
  /** The method's gRPC path: "/package.Service/Method". */
  readonly path: string;
  readonly request: DescMessage;
  readonly response: DescMessage;
} & (
  | { readonly kind: "unary"; readonly run: Unary }
  /** A streaming method, with any number of responses, and perhaps of requests. */
  | { readonly kind: "streaming"; readonly run: Streaming }
);

/** @throws {RangeError} if the service has no such method */
export function describeMethod(
  service: DescService,
  name: string,
): Pick<Method, "path" | "request" | "response"> & Pick<DescMethod, "methodKind"> {
  const type = service.methods.find((method) => method.name === name);
  if (type === undefined) throw new RangeError(`${service.typeName} has no method ${name}`);
  return {
    path: `/${service.typeName}/${name}`,
    request: type.input,
    response: type.output,
    methodKind: type.methodKind,
  };
}

export function implement<Service extends DescService>(service: Service, handlers: Implementation<Service>): Method[] {
  return Object.entries(handlers).map(([name, run]) => {
    const { methodKind, ...method } = describeMethod(service, name);
    // `Implementation` has checked the handler's type against the method's kind.
    if (methodKind === "unary") return { ...method, kind: "unary", run: run as Unary };
    if (methodKind === "bidi_streaming") return { ...method, kind: "streaming", run: run as Streaming };
    return { ...method, kind: "streaming", run: withFirstRequest(run as ServerStreaming) };
  });
}

type ServerStreaming = (request: unknown, call: Call) => ReturnType<Streaming>;

function withFirstRequest(run: ServerStreaming): Streaming {
  return async function* (requests, call) {
    for await (const request of requests) {
      yield* run(request, call);
      return;
    }
  };
}
