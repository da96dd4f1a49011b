/** `COPY … FROM STDIN`, apart from the connection so that a program without it does not bundle it. */
import type { DeadlineOptions } from "../base/deadline.ts";
import { Settle } from "./operations.ts";
import { CopyInOperation } from "./_streams.ts";
import type { BasicConnection } from "./basic_connection.ts";

/**
 * A COPY into a table that has been started.
 *
 * @category Drivers
 */
export interface CopyIn {
  /** Where the data goes; text is sent as UTF-8. */
  readonly writable: WritableStream<Uint8Array | string>;
  /** How many rows were copied, once `writable` is closed; rejects if the copy fails. */
  readonly rowCount: Promise<number>;
}

/** Starts a COPY into a table. */
export function startCopyIn(
  connection: BasicConnection,
  text: string,
  options?: DeadlineOptions,
): CopyIn {
  const deadline = { timeoutMs: 0, ...options };
  let operation!: CopyInOperation;
  const copied = new Promise<number>((resolve, reject) => {
    operation = new CopyInOperation(text, connection.drained, new Settle(resolve, reject));
    connection.enqueueWithDeadline(operation, deadline, (error) => operation.fail(error));
  });
  const rowCount = connection.traced(text, copied);
  // Whoever writes hears of the error too.
  rowCount.catch(() => {});
  return { writable: operation.writable, rowCount };
}
