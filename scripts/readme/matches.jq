# Reports whether a response has each field of $shown with the same value. A session and a token need only the same type.
def comparable($field): .[$field] | if $field == "session" or $field == "token" then type else . end;

input as $real | all($shown | keys[]; . as $field | ($real | comparable($field)) == ($shown | comparable($field)))
