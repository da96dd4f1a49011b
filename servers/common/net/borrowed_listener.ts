import type { Listener } from "../../../_internal/net/listen.ts";

/** An address that a server reports as its own, while somebody else listens there and brings it the clients. */
export type BorrowedAddress = Pick<Listener, "hostname" | "port">;

/** Returns a listener that only has an address. */
export function borrowedListener({ hostname, port }: BorrowedAddress): Listener {
  const nothing = () => Promise.resolve();
  const addr = { transport: "tcp", hostname, port } as const;
  return { addr, hostname, port, reloadCertificate: nothing, close: nothing };
}
