/** Reads the histories of github.com/anishathalye/porcupine (its folder `test_data`). */
import { findSuite } from "../../../_internal/testing/suites.ts";
import { checkLinearizability, type Model, type Operation } from "../linearizability.ts";

export const SUITE = findSuite("porcupine");

type Line = { client: number; invoke?: string[]; output?: string; failed?: boolean };

/** Pairs calls with returns; the number of the line is the time. */
function toHistory(lines: (Line | undefined)[]): Operation<string[], string>[] {
  const open = new Map<number, Operation<string[], string>>();
  const history: Operation<string[], string>[] = [];
  lines.forEach((line, time) => {
    if (line === undefined) return;
    const { client, invoke, output, failed } = line;
    if (invoke !== undefined) {
      open.set(client, { client, input: invoke, call: time, output: undefined, return: Infinity });
      history.push(open.get(client)!);
    } else if (failed) history.splice(history.indexOf(open.get(client)!), 1);
    else Object.assign(open.get(client)!, { output, return: time });
  });
  return history;
}

const register: Model<string, string[], string> = {
  initial: "nil",
  step(state, [kind, a, b], output) {
    if (kind === ":read") return output === undefined || output === state ? state : undefined;
    if (kind === ":write") return a;
    if (output !== undefined && (output === ":ok") !== (state === a)) return undefined;
    return state === a ? b : state;
  },
};

function parseJepsen(text: string): Operation<string[], string>[] {
  return toHistory(
    text.split("\n").map((line) => {
      const match = /^INFO\s+jepsen\.util\s+-\s+(\d+)\s+(:\w+)\s+(:\w+)\s+(.*)$/.exec(line);
      if (match === null) return undefined;
      const [, client, type, kind, value] = match as unknown as string[];
      const at = { client: Number(client) };
      if (type === ":invoke") return { ...at, invoke: [kind!, ...value!.match(/\w+/g)!] };
      if (kind === ":cas" && type !== ":info") return { ...at, output: type! };
      if (type === ":ok") return { ...at, output: value! };
      return value === ":timed-out" && kind === ":read" ? { ...at, failed: true } : undefined;
    }),
  );
}

const store: Model<string, string[], string> = {
  initial: "",
  step(state, [kind, , value], output) {
    if (kind === "put") return value;
    if (kind === "append") return state + value;
    return output === undefined || output === state ? state : undefined;
  },
  partition: ([, key]) => key!,
};

function parseStore(text: string): Operation<string[], string>[] {
  const pattern = /^\{:process (\d+), :type :(\w+), :f :(\w+), :key "(.*)", :value "?(.*?)"?\}$/;
  return toHistory(
    text.split("\n").map((line) => {
      const match = pattern.exec(line);
      if (match === null) return undefined;
      const [, client, type, kind, key, value] = match as unknown as string[];
      const at = { client: Number(client) };
      return type === "invoke"
        ? { ...at, invoke: [kind!, key!, value!] }
        : { ...at, output: value! };
    }),
  );
}

/** Checks `etcd_000` to `etcd_050`, `c01` and `c10`, and returns the names of those that are linearizable. */
export function judgeHistories(): string[] {
  const read = (path: string) => Deno.readTextFileSync(`${SUITE}/${path}`);
  const holds = (model: typeof store, history: Operation<string[], string>[]) =>
    checkLinearizability(model, history).result === "linearizable";
  return [
    ...Array.from({ length: 51 }, (_, i) => String(i).padStart(3, "0")).filter((name) =>
      holds(register, parseJepsen(read(`jepsen/etcd_${name}.log`)))
    ),
    ...["c01-ok", "c01-bad", "c10-ok", "c10-bad"].filter((name) =>
      holds(store, parseStore(read(`kv/${name}.txt`)))
    ),
  ];
}
