import { systemClock } from "../../_internal/time.ts";
import {
  ALGORITHM,
  canonicalRequest,
  sign,
  stringToSign,
  timestampOf,
  UNSIGNED_PAYLOAD,
} from "./_signing.ts";

/** The key pair of a client. */
export interface Credentials {
  readonly accessKey: string;
  readonly secretKey: string;
}

/**
 * Returns header fields together with those that sign a request by Signature Version 4.
 *
 * @param fields By names in lower case. Without `x-amz-content-sha256`, the body is not signed.
 */
export function signedHeaders(
  { accessKey, secretKey }: Credentials,
  method: string,
  url: URL,
  fields: Readonly<Record<string, string>> = {},
): Record<string, string> {
  const all = {
    "x-amz-content-sha256": UNSIGNED_PAYLOAD,
    "x-amz-date": timestampOf(systemClock.now()),
    ...fields,
  };
  const { "x-amz-date": timestamp, "x-amz-content-sha256": payloadHash } = all;
  const scope = `${timestamp.slice(0, 8)}/us-east-1/s3/aws4_request`;

  const headers = Object.entries({ ...all, host: url.host })
    .sort(([left], [right]) => left < right ? -1 : 1);
  const query = [...url.searchParams];
  const canonical = canonicalRequest({ method, path: url.pathname, query, headers, payloadHash });
  const signature = sign(secretKey, scope, stringToSign(timestamp, scope, canonical));

  const names = headers.map(([name]) => name).join(";");
  const parts = `Credential=${accessKey}/${scope}, SignedHeaders=${names}, Signature=${signature}`;
  return { ...all, authorization: `${ALGORITHM} ${parts}` };
}
