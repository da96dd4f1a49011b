import process from "node:process";

/** Collects the messages of `process.emitWarning()` in place of printing them, until its disposal. */
export function collectWarnings(): Disposable & { readonly messages: string[] } {
  const messages: string[] = [];
  const original = process.emitWarning;
  process.emitWarning = (warning: string | Error) => void messages.push(String(warning));
  return { messages, [Symbol.dispose]: () => void (process.emitWarning = original) };
}
