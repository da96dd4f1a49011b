// Rules in the format of pg_hba.conf (PostgreSQL 15, section 21.1).
import { BlockList, isIP } from "node:net";

const TYPES = ["local", "host", "hostssl", "hostnossl"];
const METHODS = ["scram-sha-256", "md5", "password", "cert", "trust", "reject"] as const;
const CLIENT_CHECKS = ["verify-ca", "verify-full"] as const;
export type Method = typeof METHODS[number];

export interface LoginAttempt {
  user: string;
  database: string;
  /** Absent on a Unix socket. */
  addresses: { remote: string; local: string } | undefined;
  encrypted: boolean;
}

type Test = (attempt: LoginAttempt) => boolean;

export interface Rule {
  matches: Test;
  method: Method;
  /** Asks for a client's certificate beside the method; `verify-full` for one with the user's name. */
  clientCertificate?: "verify-ca" | "verify-full";
}

function namesTest(list: string, field: "user" | "database"): Test {
  const tests = (list.match(/"[^"]*"|[^,]+/g) ?? []).map((word): Test => {
    if (/^[+@/]|^same(?:role|group)$/.test(word)) throw new Error(`"${word}" is not supported`);
    if (word === "all") return () => true;
    if (field === "database" && word === "replication") return () => false;
    if (field === "database" && word === "sameuser") return (one) => one.user === one.database;
    return (attempt) => attempt[field] === word.replaceAll('"', "");
  });
  return (attempt) => tests.some((test) => test(attempt));
}

function addressTest(word: string): Test {
  if (word === "all") return () => true;
  if (word === "samehost") return ({ addresses }) => addresses!.remote === addresses!.local;
  const family = (address: string) => isIP(address) === 4 ? "ipv4" : "ipv6";
  const [, network = "", bits] = /^(.+)\/(\d+)$/.exec(word) ?? [];
  if (!isIP(network)) throw new Error(`"${word}" is not all, samehost or ADDRESS/BITS`);
  const subnet = new BlockList();
  subnet.addSubnet(network, Number(bits), family(network));
  return ({ addresses }) => {
    const remote = addresses!.remote.replace(/^::ffff:(?=.*\.)/, "");
    return isIP(remote) === isIP(network) && subnet.check(remote, family(remote));
  };
}

function parseRule([type, databases, users, ...rest]: string[]): Rule {
  if (!TYPES.includes(type!)) throw new Error(`the type must be one of ${TYPES.join(", ")}`);
  const isLocal = type === "local";
  const check = CLIENT_CHECKS.find((one) => rest.at(-1) === `clientcert=${one}`);
  if (check !== undefined) rest.pop();
  if (check !== undefined && type !== "hostssl") throw new Error("clientcert needs hostssl");

  const method = METHODS.find((one) => one === rest.at(-1));
  if (!method || rest.length !== (isLocal ? 1 : 2)) {
    const fields = `${type} DATABASE USER${isLocal ? "" : " ADDRESS"}`;
    throw new Error(`expected "${fields}" and one of ${METHODS.join(", ")}`);
  }
  if (method === "cert" && type !== "hostssl") throw new Error("cert needs hostssl");
  const tests: Test[] = [
    ({ addresses }) => isLocal === !addresses,
    ({ encrypted }) => type !== (encrypted ? "hostnossl" : "hostssl"),
    namesTest(databases!, "database"),
    namesTest(users!, "user"),
    ...isLocal ? [] : [addressTest(rest[0]!)],
  ];
  const matches: Test = (attempt) => tests.every((test) => test(attempt));
  return { method, matches, ...check && { clientCertificate: check } };
}

export function parseRules(text: string): Rule[] {
  return text.split(/\r\n?|\n/).flatMap((line, index) => {
    const words = line.match(/#.*|(?:"[^"]*"|[^\s#])+/g)?.filter((word) => word[0] !== "#");
    try {
      return words?.length ? parseRule(words) : [];
    } catch (error) {
      throw new TypeError(
        `Cannot use line ${index + 1} of the hba rules: ${(error as Error).message}`,
      );
    }
  });
}
