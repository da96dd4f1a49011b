import process from "node:process";

/** For `node:sqlite` and its like, and for a signal that many connections or services listen to. */
const HIDDEN = new Set(["ExperimentalWarning", "MaxListenersExceededWarning"]);

/** Hides the warnings of Node.js that users cannot act on. It is for processes and threads that run only our code. */
export function hideWarnings(): void {
  const printers = process.listeners("warning");
  process.removeAllListeners("warning").on("warning", (warning) => {
    if (HIDDEN.has(warning.name)) return;
    for (const print of printers) print(warning);
  });
}
