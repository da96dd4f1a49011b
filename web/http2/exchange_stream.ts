/** The parts of a stream that a fetch handler's exchange uses, over HTTP/2 and HTTP/3 alike. */
import type { ByteStream } from "../../_internal/net/byte_stream.ts";
import type { HeaderField } from "./hpack.ts";
import type { Http2Limits } from "./http2_limits.ts";
import type { Http2Request } from "./stream.ts";

/** The ends of a connection. */
export type Addresses = Pick<ByteStream, "remoteAddr" | "localAddr" | "secure">;

export type ExchangeLimits = Pick<Http2Limits, "bodyBytes" | "bodyTimeoutMs" | "stallTimeoutMs">;

/** `StreamCore` documents each member. */
export interface ExchangeStream {
  readonly request: Http2Request;
  readonly trailers: readonly HeaderField[];
  readonly signal: AbortSignal;
  readonly error: Error | undefined;
  readonly isRemoteDone: boolean;
  readonly isLocalDone: boolean;
  readonly isDiscarding: boolean;
  readonly hasChunks: boolean;
  readonly hasQueued: boolean;
  readTimeoutMs: number;
  sendTimeoutMs: number;
  read(): Promise<Uint8Array<ArrayBuffer> | null>;
  readNow(): Uint8Array<ArrayBuffer> | null | undefined;
  discard(): void;
  sendContinue(): void;
  respond(status: number, fields?: readonly HeaderField[], end?: boolean): void;
  respondChecked(status: number, fields: readonly HeaderField[], end: boolean): void;
  write(bytes: Uint8Array, end?: boolean): Promise<void>;
  end(trailers?: readonly HeaderField[]): Promise<void>;
  cancel(code?: "internal_error" | "connect_error"): void;
}
