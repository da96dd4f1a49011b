import { isAnyAddress, isLoopback } from "../../_internal/net/address.ts";

/** Interfaces that lead to containers and virtual machines, not to other people. */
const VIRTUAL = /^(?:docker|br-|veth|virbr|vmnet|cni|flannel|utun)/;

/**
 * The address under which others reach what listens on `hostname`: for all addresses the machine's own
 * in its network, or the loopback one where it has none or may not say.
 */
export function reachableAddress(hostname: string): string {
  if (!isAnyAddress(hostname)) return hostname;
  let interfaces: Deno.NetworkInterfaceInfo[];
  try {
    interfaces = Deno.networkInterfaces();
  } catch (error) {
    if (!(error instanceof Deno.errors.NotCapable)) throw error;
    interfaces = [];
  }
  const own = interfaces.filter(({ family, address }) => family === "IPv4" && !isLoopback(address));
  return (own.find(({ name }) => !VIRTUAL.test(name)) ?? own[0])?.address ?? "127.0.0.1";
}
