/** The program behind a run's `psql` and its kin. Its first arguments are its settings and its name. */
import { Buffer } from "node:buffer";
import { runAsProgram } from "../../_internal/node/run_as_program.ts";
import { POSTGRES } from "../programs/names.ts";
import type { Substitute } from "../programs/internal.ts";
import { executeWith } from "../programs/execute.ts";
import { standardStreams } from "../programs/standard_streams.ts";
import { findTakenPorts } from "../host/taken_ports.ts";
import type { MachineSettings } from "./machine_settings.ts";
import { machineGuest, refuseOtherServer } from "./_machine_guest.ts";

/** A URL, since few scripts of psql run a command. */
const MACHINE_SHELL = new URL("./_machine_shell.ts", import.meta.url);

/** Reads the settings. A server that the tests have started since keeps its port. */
async function readSettings(hex: string): Promise<MachineSettings> {
  const { detours = [], ...rest }: MachineSettings = JSON.parse(Buffer.from(hex, "hex").toString());
  const taken = await findTakenPorts(
    detours.filter(({ isFree }) => isFree).map(({ from }) => from),
  );
  return { ...rest, detours: detours.filter(({ from }) => !taken.includes(from)) };
}

async function main([settings = "", ...argv]: string[]): Promise<number> {
  const guest = machineGuest(await readSettings(settings));
  const substitute: Substitute = (name) => {
    if (POSTGRES.some((program) => program === name)) refuseOtherServer(guest);
    if (name !== "sh") return undefined;
    return async (process) => await (await import(MACHINE_SHELL.href)).machineShell(process);
  };
  return await executeWith(argv, guest, standardStreams(), substitute);
}

runAsProgram(() => main([...Deno.args]));
