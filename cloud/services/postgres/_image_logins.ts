/** A mounted `pg_hba.conf` (PostgreSQL's manual, "The pg_hba.conf File"), as it applies to a published port. */
import { BlockList, isIPv4 } from "node:net";
import type { Container } from "../../image_settings/container.ts";

/** Where a container sees this machine's clients come from: the gateways of Docker's first networks. */
const GATEWAYS = ["172.17.0.1", "172.18.0.1"];
const METHOD = /^(?:trust|reject|scram-sha-256|md5|password)$/;
const BITNAMI_FILES = [
  "/bitnami/postgresql/conf/pg_hba.conf",
  "/opt/bitnami/postgresql/conf/pg_hba.conf",
];

function coversGateway(address: string, mask: string | undefined): boolean {
  if (address === "all" || address === "samenet") return true;
  const [network = "", length] = address.split("/");
  if (!isIPv4(network)) return false;

  const maskBits = mask?.split(".").map((byte) => Number(byte).toString(2)).join("").replaceAll(
    "0",
    "",
  );
  const subnet = new BlockList();
  subnet.addSubnet(network, Math.min(maskBits?.length ?? (Number(length) || 0), 32));
  return GATEWAYS.some((gateway) => subnet.check(gateway));
}

/** Returns a line as a rule for all addresses, or nothing if it is not for clients outside the container. */
function translate(container: Container, line: string, place: string, hasTls: boolean): string[] {
  const words = line.match(/#.*|(?:"[^"]*"|[^\s#])+/g)?.filter((word) => word[0] !== "#") ?? [];
  const [type, databases, users, address = "", ...rest] = words;
  if (type === undefined || type === "local" || databases === "replication") return [];
  if (type.startsWith("include")) container.refuse(`${place}: ${type}`);

  const mask = isIPv4(address) ? rest.shift() : undefined;
  const [method, ...options] = rest;
  if (!/^host(?:(?:no)?(?:ssl|gssenc))?$/.test(type) || method === undefined) {
    container.fail(`${place}: expected a type, databases, users, an address and a method`);
  }
  const isUnreachable = type === "hostgssenc" || type === "hostssl" && !hasTls;
  if (isUnreachable || !coversGateway(address, mask)) return [];
  if (!METHOD.test(method) && !(type === "hostssl" && method === "cert")) {
    container.refuse(`${place}: the method ${method}`);
  }

  // Versions before 14 have numbers for the check of certificates.
  const checks = options.filter((option) => type === "hostssl" && option !== "clientcert=0")
    .map((option) => option.replace(/^clientcert=1$/, "clientcert=verify-ca"));
  const unknown = checks.find((option) => !/^clientcert=verify-(?:ca|full)$/.test(option));
  if (unknown !== undefined) container.refuse(`${place}: the option ${unknown}`);
  const kept = hasTls && type.endsWith("ssl") ? type : "host";
  return [[kept, databases, users, "all", method, ...checks].join(" ")];
}

function findFile(container: Container, dataFolder: string): string | undefined {
  if (container.isBitnami) {
    return container.variable("POSTGRESQL_PGHBA_FILE") ??
      BITNAMI_FILES.find((path) => container.mounted(path));
  }
  const path = `${dataFolder}/pg_hba.conf`;
  return container.mounts.has(path) ? path : undefined;
}

/**
 * Returns the rules for logins, if a file has them. Clients here come from 127.0.0.1, which such a file often
 * trusts because it means the container itself. So only the rules for Docker's network are kept.
 */
export function readLoginRules(
  container: Container,
  { hbaFile, dataFolder, hasTls }: {
    hbaFile: string | undefined;
    dataFolder: string;
    hasTls: boolean;
  },
): string | undefined {
  const file = hbaFile ?? findFile(container, dataFolder);
  if (file === undefined) {
    const method = container.variable("POSTGRES_HOST_AUTH_METHOD") ?? "md5";
    if (!METHOD.test(method)) container.refuse(`the method ${method}`, "POSTGRES_HOST_AUTH_METHOD");
    return /^(?:reject|password)$/.test(method) ? `host all all all ${method}` : undefined;
  }

  const rules = container.read(container.resolve(file)).split(/\r?\n/)
    .flatMap((line, index) => translate(container, line, `${file}:${index + 1}`, hasTls));
  if (rules.length === 0) {
    const clients = `client from Docker's network${hasTls ? "" : " without TLS"}`;
    container.fail(`${file} lets in no ${clients}; add a line for the address "all"`);
  }
  return rules.join("\n");
}
