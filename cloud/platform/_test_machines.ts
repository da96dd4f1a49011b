/** Machines in the sandbox, each with its own network, processes, container engine and node. */
import { eventually } from "../../_internal/testing/until.ts";
import { CLI as CONTAINERS, execute, type Output, shell } from "../container/_test_sandbox.ts";
import { CLI } from "./cluster/_test_commands.ts";

export const SANDBOX: string = Deno.env.get("SANDBOX")!;
/** The sandbox's own address, which is not that of a node. */
export const OUTSIDE = "10.77.0.254";

await shell(`ip link add switch up type bridge; ip address add ${OUTSIDE}/24 dev switch`);

export class Machine {
  readonly name: string;
  readonly host: string;
  readonly folder: string;
  readonly #pid: number;

  private constructor(number: number, pid: number) {
    this.name = `node-${number}`;
    this.host = `10.77.0.${number}`;
    this.folder = `${SANDBOX}/${this.name}`;
    this.#pid = pid;
  }

  static async start(number: number): Promise<Machine> {
    // The shell is process 1, which collects the processes that have lost their parent.
    const parent = await shell(
      "unshare -npmf --mount-proc sh -c 'sleep 3600 & wait' >/dev/null 2>&1 & echo $!",
    );
    const pid = Number(await eventually(() => shell(`pgrep -x -P ${parent.trim()} sh || true`)));
    const machine = new Machine(number, pid);
    await shell(
      `ip link add cable${number} master switch up type veth peer name eth0 netns ${pid}
      nsenter -t ${pid} -n sh -ec 'ip address add ${machine.host}/24 dev eth0; ip link set eth0 up; ip link set lo up'`,
    );
    return machine;
  }

  #execute(command: readonly string[], input = ""): Promise<Output> {
    const env = {
      GROUNDWORK_CONTAINER_DATA: `${this.folder}-containers`,
      GROUNDWORK_PLATFORM_DATA: this.folder,
    };
    return execute(["nsenter", "-t", `${this.#pid}`, "-n", "-p", "-m", ...command], { env, input });
  }

  async #output(command: readonly string[]): Promise<string> {
    const { code, out, err } = await this.#execute(command);
    if (code !== 0) throw new Error(`${command.join(" ")} ended with ${code}: ${out}${err}`);
    return out;
  }

  /** Runs a command of the platform that may fail. */
  attempt(args: readonly string[], input?: string): Promise<Output> {
    return this.#execute([...CLI, ...args], input);
  }

  platform(...args: string[]): Promise<string> {
    return this.#output([...CLI, ...args]);
  }

  containers(...args: string[]): Promise<string> {
    return this.#output([...CONTAINERS, ...args]);
  }

  /** Ends all its processes at once, and takes its disk away. */
  async lose(): Promise<void> {
    await shell(`ip link set cable${this.name.at(-1)} nomaster; kill -9 ${this.#pid}`);
    await shell(`mv ${this.folder} ${this.folder}-lost`);
  }
}

/** Starts a cluster of three machines with the container driver. */
export async function startCluster(
  ...options: string[]
): Promise<Machine[]> {
  const machines = await Promise.all([1, 2, 3].map(Machine.start));
  for (const machine of machines) {
    const [first] = machines as [Machine];
    await machine.platform(
      ...machine === first
        ? ["init"]
        : ["join", first.host, `--password-file=${first.folder}/join-token`],
      ...["--host=0.0.0.0", `--advertise=${machine.host}`, "--driver=container", ...options],
    );
  }
  return machines;
}
