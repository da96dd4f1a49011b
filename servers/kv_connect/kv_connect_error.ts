import { CodedError } from "../../_internal/coded_error.ts";

/** A failure of a KV Connect request. */
export class KvConnectError extends CodedError {
  /** Always `"KvConnectError"`. */
  override readonly name: string = "KvConnectError";
  /** Nothing was written. Clients repeat a request that was `unavailable`, and no other. */
  readonly code: "invalid_argument" | "too_large" | "disk_full" | "unavailable";

  /** Makes an error of a kind. */
  constructor(code: KvConnectError["code"], message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
