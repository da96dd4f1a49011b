/** The link between a mounted handler and the route that it is mounted on. */
import type { Context } from "../context.ts";
import { lazyBehind } from "../../_internal/net/request_stand_in.ts";

/** Where a handler is mounted. */
interface Mount {
  /** The raw path that was removed from the request's, by all levels together. */
  readonly prefix: string;
  readonly outer: Context;
}

/** By the request that a mounted handler gets, and by the context that a mounted `App` makes of it. */
const mounts = new WeakMap<Request | Context, Mount>();
const innerContexts = new WeakMap<Context, Context>();
/** Spares programs that mount nothing a look-up for each request. */
let isInUse = false;

/** Records that a request is the outer context's without a prefix. */
export function markMounted(request: Request, outer: Context, prefix: string): void {
  isInUse = true;
  mounts.set(lazyBehind(request), { prefix: (mounts.get(outer)?.prefix ?? "") + prefix, outer });
}

/** Lets a request that replaces a mounted one keep its place, and returns it. */
export function keepMount(request: Request, replaced: Request): Request {
  const mount = isInUse ? mounts.get(lazyBehind(replaced)) : undefined;
  if (mount !== undefined) mounts.set(lazyBehind(request), mount);
  return request;
}

/** Links the context that an `App` has made for a request to the route that mounts the `App`, if any. */
export function linkToMount(request: Request, inner: Context): void {
  const mount = isInUse ? mounts.get(lazyBehind(request)) : undefined;
  if (mount === undefined) return;
  mounts.set(inner, mount);
  innerContexts.set(mount.outer, inner);
}

/** Whether another application's middleware runs around this context. */
export function isMounted(context: Context): boolean {
  return mounts.has(context);
}

/** The context of the application whose middleware runs around this one's, if any. */
export function outerContextOf(context: Context): Context | undefined {
  return mounts.get(context)?.outer;
}

/** The path that mounting has removed from a request; empty if there is none. */
export function mountPrefixOf(request: Request): string {
  return isInUse ? mounts.get(lazyBehind(request))?.prefix ?? "" : "";
}

/** The pattern of the route that handled a request, through any mounted applications. */
export function fullPatternOf(context: Context): string | undefined {
  const inner = innerContexts.get(context);
  const rest = inner && fullPatternOf(inner);
  if (rest === undefined) return context.pattern;
  const prefix = context.pattern!.replace(/\/\*$/, "");
  return rest === "/" ? prefix || "/" : prefix + rest;
}
