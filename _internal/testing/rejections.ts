import process from "node:process";

/** Keeps the process alive at an unhandled rejection, as servers often do. */
export function surviveRejections(): Disposable {
  const survive = (): void => {};
  process.on("unhandledRejection", survive);
  return { [Symbol.dispose]: () => void process.off("unhandledRejection", survive) };
}
