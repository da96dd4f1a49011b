/** A member's side of the proposals and questions that others send to it. */
import { checkValue } from "../../_internal/options.ts";
import { POLICY } from "../_options.ts";
import { diskFullError, RaftError, removedError } from "../errors.ts";
import { encodeError, encodeResponse, type Purpose } from "../network/frames.ts";
import type { Outbox } from "../network/outbox.ts";
import type { RaftNodeOptions } from "../node_options.ts";
import type { Transport } from "../transport.ts";
import type { MemberId } from "../types.ts";
import { decodeProposal, encodePosition } from "./_forwarded_proposal.ts";
import type { Identity } from "./identity.ts";
import type { Replica } from "./replica.ts";

/** The parts of a member that it needs to respond. */
export interface ResponderHost<Result> {
  readonly id: MemberId;
  readonly transport: Transport;
  readonly outbox: Outbox;
  /** The program's function, in the async context of `start()`. */
  readonly onRequest: RaftNodeOptions<Result>["onRequest"];
  replica(): Replica<Result>;
  identity(): Identity;
  sendRoster(to: MemberId): void;
  flush(): void;
  logError(message: string): void;
}

/** Serves the requests of other members. */
export class Responder<Result> {
  readonly #host: ResponderHost<Result>;
  #forwardedCount = 0;

  constructor(host: ResponderHost<Result>) {
    this.#host = host;
  }

  /** The number of proposals that others have forwarded so far. */
  get forwardedCount(): number {
    return this.#forwardedCount;
  }

  /** Sends a response or an error for a request. */
  serve(from: MemberId, number: number, purpose: Purpose, data: Uint8Array): void {
    const host = this.#host;
    const respond = (bytes: Uint8Array) => host.transport.send(from, encodeResponse(number, bytes));
    const fail = (error: unknown) =>
      host.transport.send(from, encodeError(number, this.#told(error)));
    if (purpose === "ask") return void this.answer(data, from).then(respond, fail);

    this.#forwardedCount++;
    if (host.identity().roster.seats.get(from)?.isRemoved) {
      host.sendRoster(from);
      return fail(removedError(from));
    }
    if (!host.replica().reserve(data.length)) return fail(diskFullError());

    host.replica().propose(decodeProposal(data), (error, position) => {
      if (position === undefined) return fail(error);
      host.outbox.expedite(from, position.index);
      // It leaves before the entry does, so the other end knows the place when the entry arrives.
      respond(encodePosition(position));
    });
    host.flush();
  }

  /** Returns the program's answer to a question. */
  async answer(data: Uint8Array, from: MemberId): Promise<Uint8Array> {
    const { onRequest } = this.#host;
    if (onRequest === undefined) throw new RaftError("protocol", "This member takes no requests");
    return checkValue("onRequest()", "result", await onRequest(data, from), "bytes", POLICY);
  }

  /** Returns the error that the other member gets. The program's own stays in this member's log. */
  #told(error: unknown): RaftError {
    if (error instanceof RaftError) return error;

    this.#host.logError(`onRequest() has failed: ${error}`);
    const reason = `Member ${this.#host.id.toString(16)} has failed to answer; see its log`;
    return new RaftError("protocol", reason);
  }
}
