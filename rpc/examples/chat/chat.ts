/**
 * A chat on the command line.
 *
 * Usage: `deno task chat connect`
 *
 * @internal
 * @module
 */
import {
  readArguments,
  runCommand,
  UsageError,
  VERSION,
} from "../../../_internal/cli/command_line.ts";
import { PlainScreen, TerminalScreen } from "./_terminal.ts";
import { runChatSession } from "./chat_session.ts";

export { ChatRooms, type ChatRoomsOptions } from "./chat_rooms.ts";

const USAGE = `Chat with others through a chat-server.

Usage:
  chat connect [options]

Options:
  --server <address>     The server.                           [default: localhost:50051]
  --user <name>          What others call you.                 [default: your login name]
  -h, --help             Show this.

In the chat: /join ROOM, /history [N], /upload FILE, /quit; anything else is said.

Permissions: --allow-net, --allow-read for uploads, --allow-env=USER,USERNAME
`;

/** Chats until the person quits; returns the exit code. */
export async function main(args: readonly string[]): Promise<number> {
  return await runCommand(async () => {
    const parsed = readArguments(args, { text: ["server", "user"], words: [0, 1] });
    if (typeof parsed === "string") {
      console.log(parsed === "help" ? USAGE : VERSION);
      return 0;
    }
    if (parsed.words[0] !== "connect") throw new UsageError("The command is missing: connect");
    const { server = "localhost:50051", user = loginName() } = parsed.text;
    const encoder = new TextEncoder();
    const write = (text: string) => void Deno.stdout.writeSync(encoder.encode(text));
    const input = Deno.stdin.readable.pipeThrough(new TextDecoderStream());
    const isTerminal = Deno.stdin.isTerminal() && Deno.stdout.isTerminal();
    const screen = isTerminal ? new TerminalScreen(input, write) : new PlainScreen(input, write);
    if (isTerminal) Deno.stdin.setRaw(true);
    try {
      await runChatSession({ server, user, screen });
    } finally {
      if (isTerminal) Deno.stdin.setRaw(false);
    }
    return 0;
  });
}

function loginName(): string {
  try {
    return Deno.env.get("USER") ?? Deno.env.get("USERNAME") ?? "guest";
  } catch {
    return "guest";
  }
}

if (import.meta.main) Deno.exit(await main(Deno.args));
