/** Calls between brokers, with a field table each way. */
import { deadline } from "../../../_internal/time.ts";
import type { Replication } from "../log/mod.ts";
import { decodeTable, encodeTable, type FieldTable } from "./fields.ts";
import { AmqpError, type AmqpErrorCode, isChannelError } from "./errors.ts";

/** How long an operation waits for a leader before it fails. */
export const PATIENCE_MS = 15_000;
export const RETRY_MS = 50;

/** A refusal that is meant for the client. Any other error says that the call may be tried again. */
export type Refusal = { code: AmqpErrorCode; message: string };

export function refusalOf(error: unknown): Refusal {
  if (!isChannelError(error)) throw error;
  return { code: error.code, message: error.message };
}

/** Both ends of one kind of call. */
export class Service<Request, Response> {
  readonly #replication: Replication;
  readonly #name: string;

  constructor(replication: Replication, name: string) {
    this.#replication = replication;
    this.#name = name;
  }

  handle(handler: (request: Request, from: number) => Response | Promise<Response>): this {
    this.#replication.handle(this.#name, async (bytes, from) => {
      try {
        const response = await handler(decodeTable(bytes) as Request, from);
        return encodeTable({ response: response as FieldTable });
      } catch (error) {
        return encodeTable({ refusal: refusalOf(error) });
      }
    });
    return this;
  }

  async call(member: number, request: Request, timeoutMs: number): Promise<Response> {
    const call = this.#replication.call(member, this.#name, encodeTable(request as FieldTable));
    const { response, refusal } = decodeTable(
      await deadline(call, timeoutMs, () => {
        throw new Error(`Cannot reach broker ${member}: it has not answered in ${timeoutMs} ms`);
      }),
    ) as { response: Response; refusal?: Refusal };
    if (refusal) throw new AmqpError(refusal.code, refusal.message);
    return response;
  }
}
