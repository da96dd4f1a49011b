import { isDeno } from "./runtime.ts";

/** Passes uncaught errors and unhandled rejections to a function, so that they do not end the process. */
export function onUncaught(handle: (error: unknown) => void): Disposable {
  const undo = new DisposableStack();
  if (!isDeno()) {
    const listener = (error: unknown): void => handle(error);
    for (const type of ["uncaughtException", "unhandledRejection"]) {
      globalThis.process.on(type, listener);
      undo.defer(() => globalThis.process.off(type, listener));
    }
    return undo;
  }

  const listener = (event: ErrorEvent | PromiseRejectionEvent): void => {
    event.preventDefault();
    handle("reason" in event ? event.reason : event.error);
  };
  for (const type of ["error", "unhandledrejection"] as const) {
    globalThis.addEventListener(type, listener);
    undo.defer(() => globalThis.removeEventListener(type, listener));
  }
  return undo;
}
