/** The commands that Node.js and Bun cannot run. */
import { whyNoSqlite } from "../_internal/runtime.ts";

/** Says why a command of a module's command line needs Deno, if it does. */
export function reasonForDeno(module: string, args: readonly string[]): string | undefined {
  const has = (pattern: RegExp): boolean => args.some((arg) => pattern.test(arg));
  const isOnlyHelp = args.length === 1 && has(/^(?:--help|-h|--version|help)$/) ||
    args.length === 2 && args[1] === "--help";
  if (isOnlyHelp) return undefined;

  switch (module) {
    case "containers":
      return "Linux containers need Deno";
    case "platform":
      return "The platform needs Deno";
    case "web":
      return has(/^--http3$/) ? "HTTP/3 needs Deno" : undefined;
    case "orm":
      if (has(/\.[cm]?tsx?$/)) return "Models in TypeScript need Deno";
      return has(/(?:^|=)sqlite:/) ? whyNoSqlite() : undefined;
    case "denokv":
      return has(/^(?:import|export)$/) ? whyNoSqlite() : undefined;
    case "parser": {
      // Only Deno lets a thread hear Ctrl-C while the program runs.
      const isPrompt = args[0] === "monkey" && !has(/\.\w+$/) && Deno.stdin.isTerminal();
      return isPrompt ? "Monkey's prompt needs Deno" : undefined;
    }
  }
}
