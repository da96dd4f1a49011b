/** Members as etcd stores them, in the log and in its database: JSON with a 64-bit number for the id. */

export interface ClusterMember {
  ID: bigint;
  name: string;
  peerURLs: string[];
  clientURLs: string[];
  isLearner: boolean;
  /** Not etcd's, which ignores it, like the next. */
  region?: string;
  /** Whether `member update` has changed its peer URLs. */
  isMoved?: boolean;
}

/** The URLs in a member's address: `host:port`, or URLs separated by commas. */
export function urlsOf(address: string): string[] {
  return address === ""
    ? []
    : address.split(",").map((one) => one.includes("://") ? one : `http://${one}`);
}

/** A member of a new cluster, before it has published its name and client URLs. */
export function initialMember(ID: bigint, address: string): ClusterMember {
  return {
    ID,
    name: `node-${ID.toString(16)}`,
    peerURLs: urlsOf(address),
    clientURLs: [],
    isLearner: false,
  };
}

export function encodeMember({ ID, ...rest }: ClusterMember): Uint8Array {
  return new TextEncoder().encode(`{"id":${ID},${JSON.stringify(rest).slice(1)}`);
}

/** The id is passed in, since `JSON.parse()` rounds the one in the text. */
export function decodeMember(ID: bigint, bytes: Uint8Array): ClusterMember {
  const { id: _, ...rest } = JSON.parse(new TextDecoder().decode(bytes) || "{}");
  return { name: "", peerURLs: [], clientURLs: [], isLearner: false, ...rest, ID };
}
