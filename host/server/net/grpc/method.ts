/** Methods of a service, with the types that its .proto file gives them. */

import type { Draft, MessageType } from "../protobuf/schema.js";
import type { Call } from "./call.js";
import type { FanOut } from "./fan-out.js";

interface MethodType {
  readonly request: MessageType<unknown>;
  readonly response: MessageType<unknown>;
  readonly requestStream: boolean;
  readonly responseStream: boolean;
}

export interface ServiceType {
  readonly name: string;
  readonly methods: Readonly<Record<string, MethodType>>;
}

type RequestOf<Type> = Type extends { readonly request: MessageType<infer Request> } ? Request : never;
type ResponseOf<Type> = Type extends { readonly response: MessageType<infer Response> } ? Response : never;
type InputOf<Type> = Type extends { readonly requestStream: true } ? AsyncIterable<RequestOf<Type>> : RequestOf<Type>;
type OutputOf<Type> = Type extends { readonly responseStream: true }
  ? AsyncIterable<Draft<ResponseOf<Type>> | FanOut<ResponseOf<Type>>>
  : Promise<Draft<ResponseOf<Type>>>;

/** What carries out the methods of a service; a method that is left out is not there for clients either. */
export type Implementation<Service extends ServiceType> = {
  readonly [Name in keyof Service["methods"]]?: (
    input: InputOf<Service["methods"][Name]>,
    call: Call,
  ) => OutputOf<Service["methods"][Name]>;
};

export type Unary = (request: unknown, call: Call) => Promise<Draft<unknown>>;
export type Streaming = (requests: AsyncIterable<unknown>, call: Call) => AsyncIterable<Draft<unknown>>;

/** A method as those know it who bring it requests. */
export type Method = {
  /** As gRPC names it: "/package.Service/Method". */
  readonly path: string;
  readonly request: MessageType<unknown>;
  readonly response: MessageType<unknown>;
} & (
  | { readonly kind: "unary"; readonly run: Unary }
  /** Any number of answers; perhaps also of requests. */
  | { readonly kind: "streaming"; readonly run: Streaming }
);

export function implement<Service extends ServiceType>(service: Service, by: Implementation<Service>): Method[] {
  return Object.entries(by).map(([name, run]) => {
    const type = service.methods[name];
    if (type === undefined) throw new RangeError(`${service.name} has no method ${name}`);
    const { request, requestStream, response, responseStream } = type;
    const method = { path: `/${service.name}/${name}`, request, response };
    // The types of Implementation say which of them it is; the description of the method says it here.
    if (!responseStream) return { ...method, kind: "unary", run: run as Unary };
    if (requestStream) return { ...method, kind: "streaming", run: run as Streaming };
    return {
      ...method,
      kind: "streaming",
      run: withOne(run as (request: unknown, call: Call) => ReturnType<Streaming>),
    };
  });
}

/** Of a stream of requests the first is the only one. */
function withOne(run: (request: unknown, call: Call) => ReturnType<Streaming>): Streaming {
  return async function* (requests, call) {
    for await (const request of requests) {
      yield* run(request, call);
      return;
    }
  };
}
