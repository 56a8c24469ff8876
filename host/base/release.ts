/** This release of MetalRaft. It is a constant because an application's bundler leaves package.json behind. */
export const RELEASE = "3.1.0";
