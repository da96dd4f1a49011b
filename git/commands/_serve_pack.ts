/**
 * What `upload-pack` and `receive-pack` share.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { findServedRepository } from "../transport/transport.ts";
import { type Cli, die } from "./_context.ts";

export function askedVersion(cli: Cli): number {
  const text = cli.env.get("GIT_PROTOCOL") ?? "";
  let version = 0;
  for (const part of text.split(":")) {
    const match = /^version=(\d)$/.exec(part);
    if (match !== null) version = Math.max(version, Math.min(2, Number(match[1])));
  }
  return version;
}

export function served(path: ByteString, strict: boolean): ByteString {
  return findServedRepository(path, { strict }) ??
    die(`'${path}' does not appear to be a git repository`);
}
