/** The parts of `servers/postgres` that other units of the package use. Users cannot import this file. */
export { changesSince, type TableChange } from "./changes_since.ts";
export { confineLinks, copyToFolder, hasStoredPassword, storedSettingsOf } from "./engine.ts";
export {
  type ClusterImage,
  engineFrom,
  imageOf,
  imageReader,
  imageWriter,
  type SharedImage,
} from "./sealed_images.ts";
export { type FrontDoor, prepareAdmission, type SharedAdmission } from "./front_door.ts";
export { warmUpBeside } from "./warm_up.ts";
