/**
 * Follows the runtime's reports of unhandled rejections. They are the only sign that an error went to
 * an `async` function which nobody awaits. The process still ends or goes on as it would have.
 *
 * @module
 */
import { isDeno } from "./runtime.ts";

export interface RejectionObserver {
  onUnhandled(promise: Promise<unknown>, reason: unknown): void;
  /** Called when a promise that was reported gets a handler after all. */
  onHandled(promise: Promise<unknown>): void;
}

const observers = new Set<RejectionObserver>();
let listeners: Disposable | undefined;

function onUnhandled(reason: unknown, promise: Promise<unknown>): void {
  for (const observer of observers) observer.onUnhandled(promise, reason);
}

function onHandled(promise: Promise<unknown>): void {
  for (const observer of observers) observer.onHandled(promise);
}

function listenInDeno(): Disposable {
  const unhandled = (event: PromiseRejectionEvent) => onUnhandled(event.reason, event.promise);
  const handled = (event: PromiseRejectionEvent) => onHandled(event.promise);
  globalThis.addEventListener("unhandledrejection", unhandled);
  globalThis.addEventListener("rejectionhandled", handled);
  return {
    [Symbol.dispose]() {
      globalThis.removeEventListener("unhandledrejection", unhandled);
      globalThis.removeEventListener("rejectionhandled", handled);
    },
  };
}

function listenInNode(): Disposable | undefined {
  // A first listener would keep the process from ending at any unhandled rejection.
  const { process } = globalThis;
  if (!process?.listenerCount?.("unhandledRejection")) return undefined;

  process.on("unhandledRejection", onUnhandled);
  process.on("rejectionHandled", onHandled);
  return {
    [Symbol.dispose]() {
      process.off("unhandledRejection", onUnhandled);
      process.off("rejectionHandled", onHandled);
    },
  };
}

/** Passes the reports to an observer. Returns a function that ends this. */
export function observeRejections(observer: RejectionObserver): () => void {
  observers.add(observer);
  listeners ??= isDeno() ? listenInDeno() : listenInNode();
  return () => {
    observers.delete(observer);
    if (observers.size > 0) return;
    listeners?.[Symbol.dispose]();
    listeners = undefined;
  };
}
