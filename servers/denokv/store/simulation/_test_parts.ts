/** The parts of this simulator that the broker's uses too. */
export { Disk } from "./disk.ts";
export { Stage } from "./_stage.ts";
