{{code "Tests" "java"}}
