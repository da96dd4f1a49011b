import type { Received, Sent } from "./_types.ts";
import type { RpcCall } from "./rpc_call.ts";
import type { RpcTarget } from "./rpc_target.ts";

/**
 * An argument as a client gives it: the value, or a call whose result it will be.
 *
 * @category Clients
 */
export type RemoteArgument<T> = T | RpcCall<T>;

/**
 * The return value of a remote method: a result to await, which for a stream can also be iterated.
 *
 * @category Clients
 */
export type RemoteResult<R, Whole = R> = R extends RpcTarget ? RpcCall<Arrived<Whole>>
  : R extends AsyncIterable<infer Item> | Generator<infer Item, unknown, unknown>
    ? RpcCall<AsyncIterableIterator<Received<Item>>> & AsyncIterable<Received<Item>>
  : RpcCall<Arrived<Whole>>;

/**
 * The members of a result that are not streams, as they arrive. They share one `RpcCall`, since a
 * generic function cannot infer its type from a union of promises.
 *
 * @internal
 */
type Arrived<R> = R extends RpcTarget ? RemoteObject<R>
  : R extends AsyncIterable<unknown> | Generator<unknown, unknown, unknown> ? never
  : Received<R>;

/**
 * A service as its clients see it: the methods of its class, each asynchronous. No code is
 * generated for this.
 *
 * @category Clients
 */
export type Remote<T> = {
  readonly [
    Name in keyof T as T[Name] extends (...args: never[]) => unknown ? Name : never
  ]: T[Name] extends (...args: infer Args) => infer Result ? (
      ...args: { [Index in keyof Args]: RemoteArgument<Sent<Args[Index], T[Name], Index>> }
    ) => RemoteResult<Awaited<Result>>
    : never;
};

/**
 * An object that stayed on the server. Release it by `using` or `[Symbol.dispose]()`.
 *
 * @category Clients
 */
export type RemoteObject<T> = Remote<T> & Disposable;
