/** Whether a member's certificate was issued for the machine that shows it, by etcd's rules. */
import type { X509Certificate } from "node:crypto";
import { lookup, lookupService } from "node:dns/promises";

async function resolvesTo(name: string, ip: string): Promise<boolean> {
  const found = await lookup(name, { all: true }).catch(() => []);
  return found.some(({ address }) => address === ip);
}

/**
 * Passes a certificate that names no host at all, that has the caller's IP address, or that has a DNS name which
 * the address resolves from or to. A wildcard covers any number of labels.
 */
export async function isIssuedFor(certificate: X509Certificate, caller: string): Promise<boolean> {
  const ip = caller.replace(/^::ffff:(?=\d+\.)|%.*$/gi, "");
  const altNames = certificate.subjectAltName?.split(", ") ?? [];
  const names = altNames.flatMap((one) => one.startsWith("DNS:") ? one.slice(4).toLowerCase() : []);
  if (certificate.checkIP(ip)) return true;
  if (names.length === 0) return !altNames.some((one) => one.startsWith("IP Address:"));
  for (const name of names) {
    if (!name.startsWith("*.") && await resolvesTo(name, ip)) return true;
  }
  const reverse = await lookupService(ip, 0).catch(() => undefined);
  const host = reverse?.hostname.toLowerCase().replace(/\.$/, "") ?? "";
  return names.some((name) => name.startsWith("*.") ? host.endsWith(name.slice(1)) : host === name);
}
