/** Pseudo-terminals. */
import { check, Fd, O, open, raw, sys } from "./sys.ts";

const TIOCSCTTY = 0x540e, TIOCGWINSZ = 0x5413, TIOCSWINSZ = 0x5414;
const TIOCSPTLCK = 0x40045431, TIOCGPTPEER = 0x5441;

export interface TerminalSize {
  height: number;
  width: number;
}

export function resizeTerminal(fd: number, { height, width }: TerminalSize): void {
  check("resize the terminal", raw("ioctl", fd, TIOCSWINSZ, Uint16Array.of(height, width, 0, 0)));
}

export function terminalSize(fd: number): TerminalSize | undefined {
  const size = new Uint16Array(4);
  return raw("ioctl", fd, TIOCGWINSZ, size) < 0 ? undefined : { height: size[0]!, width: size[1]! };
}

/** Makes a terminal this session's standard input and output, and returns its other side. */
export function takeNewTerminal(size: TerminalSize | undefined): Fd {
  const master = open("/dev/ptmx", O.RDWR | O.NOCTTY);
  sys("ioctl", master.fd, TIOCSPTLCK, new Int32Array(1));
  if (size !== undefined) resizeTerminal(master.fd, size);
  using side = new Fd(sys("ioctl", master.fd, TIOCGPTPEER, O.RDWR | O.NOCTTY));
  for (const fd of [0, 1, 2]) sys("dup3", side.fd, fd, 0);
  sys("ioctl", 0, TIOCSCTTY, 0);
  return master;
}
