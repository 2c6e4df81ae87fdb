/** The commit of the newest release. */
export const PREVIOUS_RELEASE = "a180a005";
