/** The TLS of the built-in clients. Its files are the container's. */
import type { DialTls } from "../../_internal/net/dial.ts";
import { openInput, type Process } from "./_process.ts";
import { decode } from "./_text.ts";

/** The options of a client that name files. */
export interface TlsPaths {
  readonly authority?: string | undefined;
  readonly certificate?: string | undefined;
  /** By default it is in the certificate's file. */
  readonly key?: string | undefined;
}

/** Reads the files of a client's TLS. */
export async function readClientTls(
  process: Process,
  { authority, certificate, key = certificate }: TlsPaths,
): Promise<Pick<DialTls, "authorities" | "cert" | "key">> {
  const read = async (path: string) => decode(await openInput(process, path).readAll());
  return {
    ...authority && { authorities: [await read(authority)] },
    ...certificate && { cert: await read(certificate), key: await read(key!) },
  };
}
