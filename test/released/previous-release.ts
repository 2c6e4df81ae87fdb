/** The commit of the newest release. */
export const PREVIOUS_RELEASE = "f29ca6fb";
