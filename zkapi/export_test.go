package zkapi

// ApachePassword is for TestOnlyImportedSessionsAcceptApachePassword.
var ApachePassword = apachePassword
