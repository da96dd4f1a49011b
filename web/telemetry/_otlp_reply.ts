/** One request to a collector, and the meaning of its response: OTLP, section "OTLP/HTTP Response". */
import { concat } from "@std/bytes";
import { tryParseJson } from "../../_internal/is_json.ts";
import { dropBody } from "../request/headers.ts";
import { OTLP_LIMITS, REDIRECT_STATUSES } from "./otlp_rules.ts";

/** A collector's response. */
export interface OtlpReply {
  readonly status: number;
  readonly retryAfter: string | null;
  /** Whether the collector took the batch, possibly without some of its items. */
  readonly isAccepted: boolean;
  /** The spans or data points that it rejected from an accepted batch. */
  readonly rejected: number;
  /** Its explanation; empty if there is none. */
  readonly message: string;
}

/** Posts a batch, and follows the redirects that keep its body. */
export async function postBatch(
  url: URL,
  headers: Headers,
  body: BodyInit,
  signal: AbortSignal,
): Promise<OtlpReply> {
  for (let hop = 0;; hop++) {
    const response = await fetch(url, {
      method: "POST",
      headers,
      body,
      signal,
      redirect: "manual",
    });
    const location = response.headers.get("location");
    const keepsBody = REDIRECT_STATUSES.includes(response.status);
    if (!keepsBody || location === null || hop === OTLP_LIMITS.redirects) {
      return await readReply(response);
    }
    dropBody(response.body);
    const next = new URL(location, url);
    if (next.origin !== url.origin) {
      headers = new Headers(headers);
      for (const name of ["authorization", "cookie"]) headers.delete(name);
    }
    url = next;
  }
}

async function readReply(response: Response): Promise<OtlpReply> {
  const { ok, status, headers } = response;
  const text = await readStart(response);
  const document = tryParseJson<{ message?: unknown; partialSuccess?: Record<string, unknown> }>(
    text,
  );
  const partial = document?.partialSuccess;
  const isPage = /^\s*<(?:!doctype|html)/i.test(text);
  const rejected = Number(partial?.rejectedSpans ?? partial?.rejectedDataPoints);
  const message = isPage ? "the response is a web page" : String(
    (ok ? partial?.errorMessage : document === undefined ? text : document?.message) ?? "",
  );
  return {
    status,
    retryAfter: headers.get("retry-after"),
    isAccepted: ok && !isPage,
    rejected: rejected > 0 ? rejected : 0,
    message: message.trim().slice(0, OTLP_LIMITS.messageLength),
  };
}

async function readStart({ body }: Response): Promise<string> {
  const chunks: Uint8Array[] = [];
  let sizeBytes = 0;
  try {
    for await (const chunk of body ?? []) {
      chunks.push(chunk);
      if ((sizeBytes += chunk.length) >= OTLP_LIMITS.replyBytes) break;
    }
  } catch {
    // The status has arrived, and sending an accepted batch again would duplicate it.
  }
  return new TextDecoder().decode(concat(chunks));
}
