/** The types that as-pect provides to a spec, for editors. */
/// <reference types="@as-pect/assembly/types/as-pect" />
