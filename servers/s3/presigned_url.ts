import { systemClock } from "../../_internal/time.ts";
import {
  ALGORITHM,
  canonicalRequest,
  encode,
  encodePath,
  sign,
  stringToSign,
  timestampOf,
  UNSIGNED_PAYLOAD,
} from "./_signing.ts";
import type { Credentials } from "./signed_headers.ts";

const DOT_SEGMENT = /\/\.\.?(?:\/|$)/;

/** The object that a URL is for, and how long the URL lasts. */
interface Grant {
  /** The URL of the server. */
  readonly endpoint: string;
  readonly region?: string | undefined;
  readonly bucket: string;
  readonly key: string;
  readonly expiresSeconds: number;
}

/** Returns a URL with which anyone can download an object, signed by Signature Version 4. */
export function presignedUrl(
  { accessKey, secretKey }: Credentials,
  { endpoint, region = "us-east-1", bucket, key, expiresSeconds }: Grant,
): string {
  const { origin, host } = new URL(endpoint);
  const timestamp = timestampOf(systemClock.now());
  const scope = `${timestamp.slice(0, 8)}/${region}/s3/aws4_request`;
  const path = encodePath(`/${bucket}/${key}`);
  const query = Object.entries({
    "X-Amz-Algorithm": ALGORITHM,
    "X-Amz-Credential": `${accessKey}/${scope}`,
    "X-Amz-Date": timestamp,
    "X-Amz-Expires": String(expiresSeconds),
    "X-Amz-SignedHeaders": "host",
  });

  const canonical = canonicalRequest({
    method: "GET",
    path,
    query,
    headers: [["host", host]],
    payloadHash: UNSIGNED_PAYLOAD,
  });
  const signature = sign(secretKey, scope, stringToSign(timestamp, scope, canonical));

  // Clients resolve `.` and `..` in a path, unless the slashes around them are encoded.
  const sentPath = DOT_SEGMENT.test(path) ? `/${encode(`${bucket}/${key}`)}` : path;
  const search = query.map(([name, value]) => `${name}=${encode(value)}`).join("&");
  return `${origin}${sentPath}?${search}&X-Amz-Signature=${signature}`;
}
